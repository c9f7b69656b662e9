// Package act changes a cluster: it elects partition leaders, resets and deletes offsets, deletes
// groups and removes members. Every change can be previewed. For read-only access, use package
// inspect. Most methods return an [inspect.Answer]; "Errors" and "Warnings" below are its fields.
//
//	actor := act.New(client)
//	preview, err := actor.Preview(ctx, act.Preferred())
//	…
//	result, err := actor.Elect(ctx, act.Preferred())
//
// A preferred election moves each partition's leadership back to its first replica, if that replica
// is up and in sync. No data is lost; clients refresh their metadata and continue.
//
// An unclean election gives an offline partition a leader that may be out of sync. Records that the
// new leader lacks are lost permanently, and consumer offsets may end up past the log end. It
// requires explicit consent: [RecordsMayBeLost].
//
// Deleting groups and offsets, and removing members, follow the same pattern:
//
//	preview, err := actor.PreviewDeleteGroup(ctx, "orders")
//	…
//	result, err := actor.DeleteGroup(ctx, "orders")
//
// [Actor.BeforeDelete] saves the deleted offsets, so that they can be restored.
//
// An offset reset is planned first, and then applied exactly as planned:
//
//	plan, err := actor.PlanReset(ctx, "orders", act.ToTime(twoHoursAgo))
//	…
//	result, err := actor.Reset(ctx, plan, saveCurrentOffsets)
package act

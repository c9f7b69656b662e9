// Package offsetslog decodes the records that group coordinators write to __consumer_offsets. It
// supports every record type of Kafka 4.4, does no I/O and reads no clock.
//
// [ParseKey] parses a record's key, which identifies its type and group, and [Read] decodes the
// record into an [Entry]. [ReadMember] and [VerdictReader] decode the metadata of classic group
// members, both from these records and from DescribeGroups responses.
//
// All input is untrusted: lengths are checked before anything is allocated.
package offsetslog

package image

import (
	"context"
	"fmt"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"
)

// archiveClasses runs archive-classes.sh in the image, and commits the result with the recipe's
// hash as a label.
func archiveClasses(ctx context.Context, engine Engine, ref, hash string) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	created, err := engine.ContainerCreate(ctx, client.ContainerCreateOptions{Config: &container.Config{
		Image: ref, Cmd: []string{"/opt/kafka/bin/archive-classes.sh"},
	}})
	if err != nil {
		return fmt.Errorf("archive Kafka's classes: %w", err)
	}
	defer func() {
		_, _ = engine.ContainerRemove(context.WithoutCancel(ctx), created.ID, client.ContainerRemoveOptions{Force: true})
	}()
	waiting := engine.ContainerWait(ctx, created.ID, client.ContainerWaitOptions{Condition: container.WaitConditionNextExit})
	if _, err := engine.ContainerStart(ctx, created.ID, client.ContainerStartOptions{}); err != nil {
		return fmt.Errorf("archive Kafka's classes: %w", err)
	}
	select {
	case ended := <-waiting.Result:
		if ended.StatusCode != 0 {
			return fmt.Errorf("archive Kafka's classes: archive-classes.sh exited with code %d", ended.StatusCode)
		}
	case err := <-waiting.Error:
		return fmt.Errorf("archive Kafka's classes: %w", err)
	}
	_, err = engine.ContainerCommit(ctx, created.ID, client.ContainerCommitOptions{
		Reference: ref, Comment: "with an archive of Kafka's classes",
		Changes: []string{"LABEL " + recipeLabel + "=" + hash, `CMD ["/bin/sh"]`},
	})
	if err != nil {
		return fmt.Errorf("archive Kafka's classes: %w", err)
	}
	return nil
}

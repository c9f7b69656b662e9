package assign_test

import "github.com/groupkit/groupkit/assign/internal/randomgroup"

var (
	chance      = randomgroup.Chance
	topicName   = randomgroup.TopicName
	randomGroup = randomgroup.New
	shuffled    = randomgroup.Shuffled
	owning      = randomgroup.Owning
)

// Package msk authenticates to Amazon MSK with an AWS identity (AWS_MSK_IAM).
//
// It uses the standard AWS credential chain: environment variables, a profile or the role that it
// assumes, a web identity (IRSA), container credentials (EKS Pod Identity, ECS) or the instance
// role. Credentials are refreshed before they expire.
package msk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/twmb/franz-go/pkg/sasl"
	msk "github.com/twmb/franz-go/pkg/sasl/aws"
)

// Identity selects the AWS credentials. The zero value uses the default credential chain.
type Identity struct {
	Profile string
	// Role is the ARN of a role to assume with the base credentials.
	Role, RoleSession, ExternalID string
	// KeyID, Key and SessionToken are static credentials that replace the default chain.
	KeyID, Key, SessionToken string
	TokenRegion              string // the STS region; by default that of the brokers
}

// renewal is how long before their expiry credentials are refreshed. A signature is valid for at most 15
// minutes, and no longer than its credentials.
const renewal = 5 * time.Minute

// Mechanism returns the SASL mechanism for an identity. broker is the address of any broker.
func Mechanism(ctx context.Context, as Identity, broker string) (sasl.Mechanism, error) {
	window := func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = renewal }
	options := []func(*config.LoadOptions) error{
		config.WithSharedConfigProfile(as.Profile), config.WithCredentialsCacheOptions(window),
		config.WithDefaultRegion(regionOf(broker)),
	}
	if as.KeyID != "" {
		options = append(options, config.WithCredentialsProvider(credentials.NewStaticCredentialsProvider(as.KeyID, as.Key, as.SessionToken)))
	}
	found, err := config.LoadDefaultConfig(ctx, options...)
	if unknown := (config.SharedConfigProfileNotExistError{}); errors.As(err, &unknown) {
		return nil, fmt.Errorf("the AWS configuration has no profile %q; choose one from 'aws configure list-profiles'", unknown.Profile)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the AWS configuration: %w", err)
	}
	identity := found.Credentials
	if as.Role != "" {
		service := sts.NewFromConfig(found, func(o *sts.Options) { o.Region = cmp.Or(as.TokenRegion, o.Region) })
		identity = aws.NewCredentialsCache(stscreds.NewAssumeRoleProvider(service, as.Role, func(o *stscreds.AssumeRoleOptions) {
			o.RoleSessionName = as.RoleSession
			if as.ExternalID != "" {
				o.ExternalID = &as.ExternalID
			}
		}), window)
	}
	if found.Region != "" && os.Getenv("AWS_REGION") == "" && os.Getenv("AWS_DEFAULT_REGION") == "" {
		// For brokers with custom host names, the mechanism reads the region only from the environment.
		if err := os.Setenv("AWS_REGION", found.Region); err != nil {
			return nil, err
		}
	}
	return msk.ManagedStreamingIAM(func(ctx context.Context) (msk.Auth, error) {
		keys, err := identity.Retrieve(ctx)
		if err != nil {
			return msk.Auth{}, fmt.Errorf("no AWS credentials found; check with 'aws sts get-caller-identity' (%w)", err)
		}
		return msk.Auth{AccessKey: keys.AccessKeyID, SecretKey: keys.SecretAccessKey, SessionToken: keys.SessionToken, UserAgent: "groupctl"}, nil
	}), nil
}

var region = regexp.MustCompile(`^[a-z]+(-[a-z]+)+-[0-9]+$`)

// regionOf returns the region in an MSK host name such as b-1.orders.a1b2c3.c4.kafka.eu-west-1.amazonaws.com,
// or "" for other names.
func regionOf(broker string) string {
	name, _, found := strings.Cut(broker, ".amazonaws.com")
	labels := strings.Split(name, ".")
	if at := slices.IndexFunc(labels, region.MatchString); found && at >= 0 {
		return labels[at]
	}
	return ""
}

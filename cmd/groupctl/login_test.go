package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
)

// serveLogin starts a fake cluster with a SASL mechanism that kfake does not implement. accepts
// validates the client's first message.
func serveLogin(t *testing.T, mechanism string, accepts func(message string) bool) string {
	t.Helper()
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(fake.Close)
	fake.ControlKey(int16(kmsg.SASLHandshake), func(request kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		answer := request.ResponseKind().(*kmsg.SASLHandshakeResponse)
		if request.(*kmsg.SASLHandshakeRequest).Mechanism != mechanism {
			answer.ErrorCode = 33 // UNSUPPORTED_SASL_MECHANISM
		}
		return answer, nil, true
	})
	fake.ControlKey(int16(kmsg.SASLAuthenticate), func(request kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		answer := request.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		if !accepts(string(request.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes)) {
			answer.ErrorCode = 58 // SASL_AUTHENTICATION_FAILED
		} else if mechanism == "AWS_MSK_IAM" {
			answer.SASLAuthBytes = []byte(`{"version":"2020_10_22"}`)
		}
		return answer, nil, true
	})
	return fake.ListenAddrs()[0]
}

func TestOAuthBearerAuthentication(t *testing.T) {
	broker := serveLogin(t, "OAUTHBEARER", func(message string) bool {
		return strings.Contains(message, "\x01auth=Bearer good-token\x01") && (!strings.Contains(message, "logicalCluster") || strings.Contains(message, "\x01logicalCluster=lkc-1\x01"))
	})
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if id, secret, _ := r.BasicAuth(); id != "ops" || secret != "hunter2" {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"error":"invalid_client"}`)
			return
		}
		fmt.Fprint(w, `{"access_token":"good-token","token_type":"bearer","expires_in":600}`)
	}))
	t.Cleanup(endpoint.Close)
	const start = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n" +
		"sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler\n"
	const module = "sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "
	folder := files(t, map[string]string{
		"token": "good-token\n", "bad": "bad-token", "secret": "hunter2\n", "wrong": "hunter22",
		"conf":    start + module + `clientId="ops" clientSecret="hunter2" scope="kafka" extension_logicalCluster="lkc-1";` + "\nsasl.oauthbearer.token.endpoint.url=" + endpoint.URL + "/token\n",
		"newer":   start + module + ";\nsasl.oauthbearer.client.credentials.client.id=ops\nsasl.oauthbearer.client.credentials.client.secret=hunter2\nsasl.oauthbearer.token.endpoint.url=" + endpoint.URL,
		"nowhere": start + module + ";\n",
		"slip":    start + module + ";\nsasl.oauthbearer.token.endpoint.url=" + endpoint.URL + " \\\nclientSecret=hunter2\nsasl.oauthbearer.client.credentials.client.id=ops\nsasl.oauthbearer.client.credentials.client.secret=x",
		"azure":   strings.Replace(start, "org.apache.kafka.common.security.oauthbearer.OAuthBearer", "com.example.Azure", 1) + module + ";\n",
	})
	ofFile := files(t, map[string]string{"conf": start + module + ";\nsasl.oauthbearer.jwks.endpoint.url=https://issuer/keys\nsasl.oauthbearer.token.endpoint.url=file:///" + strings.TrimPrefix(folder, "/") + "/token"})
	for _, test := range []struct {
		args     string
		code     int
		wantText string
	}{
		{"--sasl oauthbearer --token-file @token", exit.OK, "the token is sent unencrypted"},
		{"--sasl oauthbearer --token-file @token --sasl-extensions logicalCluster=lkc-1", exit.OK, ""},
		{"--sasl oauthbearer --token-command cat<@token", exit.OK, ""},
		{"--sasl oauthbearer --token-url " + endpoint.URL + " --user ops --password-file @secret", exit.OK, ""},
		{"--config @conf", exit.OK, "the client secret is sent unencrypted"},
		{"--config @newer", exit.OK, ""},
		{"--config " + ofFile + "/conf", exit.OK, ""},
		{"--config @nowhere --token-file @token", exit.OK, ""},
		{"--config @conf --token-file @bad", exit.Failure, "SASL_AUTHENTICATION_FAILED"},
		{"--sasl oauthbearer --token-file @missing", exit.Failure, "cannot authenticate: cannot read the token file"},
		{"--sasl oauthbearer --token-command false", exit.Failure, "cannot authenticate: the token command failed"},
		{"--sasl oauthbearer --token-url " + endpoint.URL + " --user ops --password-file @wrong", exit.Failure, "rejected the request: invalid_client"},
		{"--sasl oauthbearer --token-url " + endpoint.URL, exit.Usage, "pass --user"},
		{"--sasl oauthbearer --token-url nowhere --user ops --password-file @secret", exit.Usage, "not of the form https://host/path"},
		{"--sasl oauthbearer", exit.Usage, "pass --token-url, --token-file or --token-command"},
		{"--sasl oauthbearer --token-file a --token-command b", exit.Usage, "use only one of"},
		{"--sasl oauthbearer --token-file @token --sasl-extensions x", exit.Usage, "name=value"},
		{"--sasl plain --user a --token-file @token", exit.Usage, "need --sasl oauthbearer"},
		{"--token-file @token", exit.Usage, "need --sasl"},
		{"--config @nowhere", exit.Usage, "sasl.oauthbearer.token.endpoint.url"},
		{"--config @slip", exit.Usage, "(lines 5 to 6, joined by a backslash at the end) is not a valid URL"},
		{"--config @azure", exit.Usage, "names a Java class, which groupctl cannot run; use a copy of the file without it, and pass --token-url"},
	} {
		t.Run(test.args, func(t *testing.T) {
			t.Parallel()
			if runtime.GOOS == "windows" && strings.Contains(test.args, "--token-command") {
				t.Skip("needs a POSIX shell")
			}
			result := runIn(t, session.Environment{}, append(inFolder(folder, test.args), "-b", broker, "--timeout", "1m", "topic", "leaders")...)
			result.wantCode(test.code).wantStderr(test.wantText)
			result.wantNotInStderr("hunter2").wantNotInStderr("good-token")
		})
	}
}

func TestMissingCredentialsAreReportedAsJSON(t *testing.T) {
	result := runArgs(t, "-b", "127.0.0.1:1", "-o", "json", "--sasl", "oauthbearer", "--token-file", t.TempDir()+"/missing", "topic", "leaders")
	if p := parse(t, result.stdout); result.code != exit.Failure || len(p.Errors) != 1 || p.Errors[0]["code"] != "LOGIN_FAILED" || p.Data != nil {
		t.Errorf("want exit code 1, one LOGIN_FAILED error and null data, got %v", result)
	}
}

func TestAWSAuthentication(t *testing.T) {
	broker := serveLogin(t, "AWS_MSK_IAM", func(message string) bool {
		return strings.Contains(message, `"x-amz-credential":"good-key/`) && strings.Contains(message, "/eu-west-1/kafka-cluster/")
	})
	const module = "sasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler\nsasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required "
	const start = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=AWS_MSK_IAM\n" + module
	folder := files(t, map[string]string{
		"keys": start + "awsRoleAccessKeyId=good-key awsRoleSecretAccessKey=hunter2;\n", "profile": start + `awsProfileName="prod";` + "\n",
		"plain": start + ";\n", "aws": "[profile prod]\naws_access_key_id=good-key\naws_secret_access_key=hunter2\n",
	})
	// Restrict the AWS SDK to credentials from files.
	for name, value := range map[string]string{
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_ENDPOINT_URL": "http://127.0.0.1:1", "AWS_ENDPOINT_URL_STS": "http://127.0.0.1:1",
		"AWS_CONTAINER_CREDENTIALS_FULL_URI": "", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": "", "AWS_WEB_IDENTITY_TOKEN_FILE": "",
		"AWS_CONFIG_FILE": folder + "/aws", "AWS_SHARED_CREDENTIALS_FILE": folder + "/none", "AWS_PROFILE": "", "AWS_ACCESS_KEY_ID": "", "AWS_REGION": "eu-west-1",
	} {
		t.Setenv(name, value)
	}
	for _, test := range []struct {
		args, profile string
		code          int
		wantText      string
	}{
		{"--sasl aws_msk_iam", "prod", exit.OK, "unencrypted"},
		{"--config @plain", "prod", exit.OK, ""},
		{"--config @profile", "", exit.OK, ""},
		{"--config @keys", "", exit.OK, ""},
		{"--sasl aws_msk_iam", "", exit.Failure, "cannot authenticate: no AWS credentials found"},
		{"--sasl aws_msk_iam --user a", "prod", exit.Usage, "set AWS_PROFILE"},
	} {
		t.Setenv("AWS_PROFILE", test.profile)
		result := runIn(t, session.Environment{}, append(inFolder(folder, test.args), "-b", broker, "--timeout", "1m", "topic", "leaders")...)
		result.wantCode(test.code).wantStderr(test.wantText).wantNotInStderr("hunter2")
	}
}

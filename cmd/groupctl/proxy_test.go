package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/internal/testutil/sockstest"
)

const (
	proxyAddress = "bastion:1080"
	proxyURL     = "socks5://" + proxyAddress
	privateSeed  = "kafka.invalid:9092"
)

// proxyFor returns a proxy that reaches the brokers, and resolves privateSeed to the first.
func proxyFor(brokers []string, dial kgox.DialFunc) *sockstest.Proxy {
	hosts := map[string]string{privateSeed: brokers[0]}
	for _, address := range brokers {
		hosts[address] = address
	}
	return &sockstest.Proxy{Hosts: hosts, Dial: dial}
}

// onlyToProxy returns a network on which dial leads to proxyAddress, and any other connection fails the test.
func onlyToProxy(t *testing.T, dial kgox.DialFunc) kgox.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if address != proxyAddress {
			t.Errorf("got a connection to %s, want only connections to the proxy", address)
			return nil, errors.New("not the proxy")
		}
		return dial(ctx, network, address)
	}
}

// pipeTo connects to the proxy in memory.
func pipeTo(proxy *sockstest.Proxy) kgox.DialFunc {
	return func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go proxy.Serve(server)
		return client, nil
	}
}

// behind returns an environment that reaches nothing but the proxy.
func behind(t *testing.T, proxy *sockstest.Proxy) session.Environment {
	return session.Environment{Dial: onlyToProxy(t, pipeTo(proxy))}
}

// dropPackets is a dialer for a host that never responds.
func dropPackets(ctx context.Context, network, _ string) (net.Conn, error) {
	<-ctx.Done()
	return nil, &net.OpError{Op: "dial", Net: network, Err: ctx.Err()}
}

func variables(values map[string]string) func(string) string {
	return func(name string) string { return values[name] }
}

func TestProxyCarriesEveryCommand(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		serveQuorum(t, fake.Cluster)
		proxy := proxyFor(fake.ListenAddrs(), fake.Dial)
		for _, command := range []string{
			"cluster brokers", "cluster controller", "topic leaders", "group list --lag", "group describe workers", "offsets dump workers",
			"group explain workers --for 1s", "plan workers", "watch elections --for 1s --controllers " + privateSeed,
		} {
			runIn(t, behind(t, proxy), strings.Fields(command+" -b "+privateSeed+" --proxy "+proxyURL)...).wantCode(exit.OK)
		}
		runIn(t, behind(t, proxy), "__complete", "-b", privateSeed, "--proxy", proxyURL, "group", "describe", "").wantStdout("workers")
		if got, want := proxy.Requested(), append([]string{privateSeed}, fake.ListenAddrs()...); !slices.Equal(got, want) {
			t.Errorf("got requests for %q, want %q", got, want)
		}
	})
}

func TestProxyAsASetting(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		proxy := proxyFor(fake.ListenAddrs(), fake.Dial)
		proxy.Login = "ops:p@ss"
		const withLogin = "socks5://ops:p%40ss@" + proxyAddress
		folder := files(t, map[string]string{"profiles": "[prod]\nproxy = " + withLogin + "\n", "conf": "bootstrap.servers=" + privateSeed})
		profiles := filepath.Join(folder, "profiles")
		for args, environment := range map[string]map[string]string{
			"-b " + privateSeed: {"GROUPCTL_PROXY": withLogin},
			"--config @conf":    {"GROUPCTL_PROXY": "socks5h://ops:p%40ss@" + proxyAddress + "/"},

			"--profile prod --config @conf": {profilesVariable: profiles},
		} {
			env := behind(t, proxy)
			env.Getenv = variables(environment)
			runIn(t, env, inFolder(folder, args+" topic leaders")...).wantCode(exit.OK).wantNoStderr()
		}

		t.Setenv("ALL_PROXY", proxyURL)
		direct := session.Environment{Dial: fake.Dial, Getenv: variables(map[string]string{"ALL_PROXY": proxyURL, profilesVariable: profiles})}
		runIn(t, direct, "-b", fake.address(), "topic", "leaders").wantCode(exit.OK)
		runIn(t, direct, "-b", fake.address(), "--profile", "prod", "--proxy=", "topic", "leaders").wantCode(exit.OK)
	})
}

func TestProxyFailuresNameTheProxy(t *testing.T) {
	networks := kafkatest.BadNetworks()
	networks["drops packets"] = dropPackets
	networks["has another password"] = pipeTo(&sockstest.Proxy{Login: "ops:other"})
	for name, dial := range networks {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				env := session.Environment{Dial: onlyToProxy(t, dial), Getenv: withPassword("secret")}
				for _, command := range []string{
					"-b kafka:9092 topic leaders", "-b kafka:9092,other:9092 group describe g -o json", "-b kafka:9092 watch",
					"-b kafka:9092 --tls --sasl scram-sha-512 --user ops cluster brokers", "cluster controller --zookeeper zk:2181", "demo -b kafka:9092",
				} {
					args := strings.Fields(command + " --proxy socks5://ops:hunter2@" + proxyAddress)
					runIn(t, env, args...).wantCode(exit.Failure).wantStderr("the proxy at " + proxyAddress + " failed").wantNotInStderr("closed the connection")
					runIn(t, env, append(args, "--debug")...).wantNotInStderr("hunter2").wantNotInStdout("hunter2")
				}
				time.Sleep(time.Minute) // for the timers of the ZooKeeper client
			})
		})
	}
}

func TestProxyNamesAnUnreachableSeed(t *testing.T) {
	for name, proxy := range map[string]*sockstest.Proxy{
		"reports it": {Login: "ops:hunter2"},
		"hangs up":   {LikeSSH: true},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				env := behind(t, proxy)
				env.Getenv = withPassword("secret")
				for _, flags := range []string{"", "--sasl scram-sha-512 --user ops"} {
					result := runIn(t, env, strings.Fields(flags+" topic leaders -b "+privateSeed+" --proxy socks5://ops:hunter2@"+proxyAddress)...)
					result.wantCode(exit.Failure).wantStderr("the proxy at " + proxyAddress + " cannot reach " + privateSeed).wantNotInStderr("SASL")
				}
			})
		})
	}
}

// The results match those of a direct connection, and the errors blame the broker.
func TestProxyWithOneBrokerDown(t *testing.T) {
	refuse := func(_ context.Context, network, _ string) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
	}
	for name, test := range map[string]struct {
		down    kgox.DialFunc
		likeSSH bool
		want    string
	}{
		"refuses":       {refuse, false, "the proxy at " + proxyAddress + " cannot reach localhost:"},
		"refuses ssh":   {refuse, true, "the proxy at " + proxyAddress + " cannot reach localhost:"},
		"drops packets": {dropPackets, true, " timeout"}, // of the dial or of the request, which end together
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newCluster(t)
				serveQuorum(t, fake.Cluster)
				down := fake.ListenAddrs()[(fake.CoordinatorFor("workers")+1)%3]
				dial := func(ctx context.Context, network, address string) (net.Conn, error) {
					if address == down {
						return test.down(ctx, network, address)
					}
					return fake.Dial(ctx, network, address)
				}
				proxy := proxyFor(fake.ListenAddrs(), dial)
				proxy.LikeSSH = test.likeSSH
				for _, command := range []string{"cluster brokers", "group list"} {
					args := strings.Fields(command + " -b " + fake.address())
					direct := runIn(t, session.Environment{Dial: dial}, args...).wantCode(exit.Partial)
					proxied := runIn(t, behind(t, proxy), append(args, "--proxy", proxyURL)...)
					proxied.wantCode(exit.Partial).wantStdout(direct.stdout).wantStderr(test.want).wantNotInStderr(proxyAddress + " failed")
				}
			})
		})
	}
}

func TestProxyIsSuggestedForUnreachableAdvertisedAddresses(t *testing.T) {
	for name, advertised := range map[string]kgox.DialFunc{"refuse": new(kafkatest.Cluster).Dial, "drop packets": dropPackets} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newCluster(t)
				dial := func(ctx context.Context, network, address string) (net.Conn, error) {
					if address == privateSeed {
						return fake.Dial(ctx, network, fake.ListenAddrs()[0])
					}
					return advertised(ctx, network, address)
				}
				for _, command := range []string{"cluster brokers", "topic leaders", "group list", "group describe workers", "group coordinator workers", "offsets dump workers"} {
					runIn(t, session.Environment{Dial: dial}, strings.Fields(command+" -b "+privateSeed)...).wantStderr("--proxy")
				}
			})
		})
	}
}

func TestProxyErrorsShowNoPassword(t *testing.T) {
	for _, value := range []string{
		"ops:hunter2@bastion:1080", "http://ops:hunter2@bastion:1080", "socks5://ops:hunter2@bastion", "socks5://ops:hunter2@:1080", "socks5://ops:hunter2",
		"socks5://ops:hunter2@bastion:99999", "socks5://ops:hunter2%@bastion:1080", "socks5://ops:hunter2/@bastion:1080",
		"socks5://ops:1/hunter2@bastion:1080", "socks5://ops:1?hunter2@bastion:1080", "socks5://ops:1#hunter2@bastion:1080",
	} {
		for _, command := range []string{"-b kafka:9092 -o json topic leaders", "cluster controller --zookeeper zk:2181", "demo -b kafka:9092"} {
			result := runArgs(t, append(strings.Fields(command), "--proxy", value)...)
			result.wantCode(exit.Usage).wantStderr("invalid --proxy").wantNotInStderr("hunter2").wantNotInStdout("hunter2")
		}
	}
	for _, mistyped := range []string{"-proxy=", "-proxy ", "--proxi=", "--proxi "} {
		runArgs(t, strings.Fields(mistyped+"socks5://ops:hunter2@bastion:1080 topic leaders")...).wantCode(exit.Usage).wantNotInStderr("hunter2")
	}
}

func TestProxyStaysInSuggestedCommands(t *testing.T) {
	t.Chdir(t.TempDir())
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		env := behind(t, proxyFor(fake.ListenAddrs(), fake.Dial))
		for value, want := range map[string]string{proxyURL: proxyURL, "socks5://ops:hunter2@" + proxyAddress: "socks5://ops:xxxxx@" + proxyAddress} {
			group := fmt.Sprint("new-", len(value))
			result := runIn(t, env, "-b", privateSeed, "--proxy", value, "group", "reset", group, "--topic", "orders", "--to", "start", "--execute")
			result.wantCode(exit.OK).wantStderr("--proxy=" + want).wantNotInStderr("hunter2").wantNotInStdout("hunter2")
		}
	})
}

func TestProxyAppliesOnlyToTheDemoOnARealCluster(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		proxy := new(sockstest.Proxy)
		env := behind(t, proxy)
		env.Getenv = variables(map[string]string{"GROUPCTL_PROXY": proxyURL})
		runIn(t, env, "demo").wantCode(exit.OK)
		runIn(t, env, "demo", "-b", privateSeed).wantCode(exit.Failure)
		if got := proxy.Requested(); !slices.Equal(got, []string{privateSeed}) {
			t.Errorf("got requests for %q, want only %s", got, privateSeed)
		}
	})
}

// serverTLS returns the configuration of a server with a certificate for the hosts.
func serverTLS(t *testing.T, authority *kafkatest.Authority, hosts ...string) *tls.Config {
	t.Helper()
	pair, err := tls.X509KeyPair(authority.Issue(t, "server", hosts...))
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{pair}}
}

// This test and the following ones use real sockets. The proxy's host is 127.0.0.1.
func TestProxyCarriesTLSAndSASL(t *testing.T) {
	authority := kafkatest.NewAuthority(t)
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"), kfake.TLS(serverTLS(t, authority, "kafka.invalid", "127.0.0.1")),
		kfake.EnableSASL(), kfake.Superuser("PLAIN", "ops", "secret"))
	if err != nil {
		t.Fatal(err)
	}
	defer fake.Close()
	proxy := proxyFor(fake.ListenAddrs(), nil)
	proxy.Hosts["other.invalid:9092"] = fake.ListenAddrs()[0]
	folder := files(t, map[string]string{"ca": string(authority.PEM)})
	args := inFolder(folder, "--tls --tls-ca @ca --sasl plain --user ops --timeout 1m topic leaders --proxy socks5://"+kafkatest.Listen(t, proxy.Serve))
	env := session.Environment{Getenv: withPassword("secret")}
	runIn(t, env, append(args, "-b", privateSeed)...).wantCode(exit.OK).wantStdout("orders")
	runIn(t, env, append(args, "-b", "other.invalid:9092")...).wantCode(exit.Failure).wantStderr("not other.invalid")
}

func TestProxyCarriesTLSToZooKeeper(t *testing.T) {
	authority := kafkatest.NewAuthority(t)
	config := serverTLS(t, authority, "zk.invalid", "127.0.0.1")
	server := kafkatest.Listen(t, func(conn net.Conn) {
		secured := tls.Server(conn, config)
		_, _ = secured.Read(make([]byte, 1024))
		_, _ = secured.Write([]byte{0, 0, 0, 1}) // the error for this frame shows that it arrived
	})
	proxy := &sockstest.Proxy{Hosts: map[string]string{"zk.invalid:2182": server, "other.invalid:2182": server}}
	env := session.Environment{Getenv: variables(map[string]string{"GROUPCTL_PROXY": "socks5://" + kafkatest.Listen(t, proxy.Serve)})}
	folder := files(t, map[string]string{"ca": string(authority.PEM)})
	const command = "cluster controller --tls --tls-ca @ca --timeout 1m --zookeeper "
	runIn(t, env, inFolder(folder, command+"zk.invalid:2182")...).wantStderr("it sent a frame of 1 bytes")
	runIn(t, env, inFolder(folder, command+"other.invalid:2182")...).wantStderr("not other.invalid")
}

func TestProxyOverridesHTTPSProxyForTheTokenEndpoint(t *testing.T) {
	// net/http reads HTTPS_PROXY only once, so the test replaces the function that does.
	transport := http.DefaultTransport.(*http.Transport)
	fromEnvironment := transport.Proxy
	defer func() { transport.Proxy = fromEnvironment }()
	transport.Proxy = func(*http.Request) (*url.URL, error) { return nil, errors.New("HTTPS_PROXY applies") }

	authority := kafkatest.NewAuthority(t)
	endpoint := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"access_token":"good-token"}`)
	}))
	endpoint.TLS = serverTLS(t, authority, "login.invalid")
	endpoint.StartTLS()
	defer endpoint.Close()
	broker := serveLogin(t, "OAUTHBEARER", func(message string) bool { return strings.Contains(message, "good-token") })
	proxy := proxyFor([]string{broker}, nil)
	proxy.Hosts["login.invalid:443"] = endpoint.Listener.Addr().String()
	folder := files(t, map[string]string{"ca": string(authority.PEM)})
	folder = files(t, map[string]string{"conf": "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n" +
		"sasl.oauthbearer.token.endpoint.url=https://login.invalid/token\n" +
		"sasl.jaas.config=OAuthBearerLoginModule required clientId=ops clientSecret=secret ssl.truststore.location=\"" + folder + "/ca\";"})
	args := inFolder(folder, "--config @conf --timeout 1m topic leaders -b "+privateSeed)

	runIn(t, session.Environment{}, args...).wantCode(exit.Failure).wantStderr("HTTPS_PROXY applies")
	runIn(t, session.Environment{}, append(args, "--proxy", "socks5://"+kafkatest.Listen(t, proxy.Serve))...).wantCode(exit.OK)
	refusing := kafkatest.BadBrokers(t)["refuses"]
	runIn(t, session.Environment{}, append(args, "--proxy", "socks5://"+refusing)...).wantCode(exit.Failure).wantStderr("the proxy at " + refusing + " failed")
}

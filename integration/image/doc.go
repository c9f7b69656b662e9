// Package image finds or builds the Kafka container image for the integration tests.
//
// [Ensure] uses the first of these that is available:
//
//  1. the wanted image (KAFKA_IMAGE, or apache/kafka:VERSION), already on the engine;
//  2. groupkit/kafka:VERSION, built earlier from the current recipe;
//  3. the wanted image, pulled;
//  4. groupkit/kafka:VERSION, newly built.
//
// As in testcontainers, TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX goes before each name that has no
// registry, and a pull uses the login from Docker's configuration or DOCKER_AUTH_CONFIG.
//
// # The built image
//
// It needs no base image or registry. Kafka's jars come from Maven Central, the Java runtime from
// jlink, and the shell and C libraries from this machine. The layout matches the official image, as
// far as the tests use it:
//
//	/opt/kafka/bin/    kafka-storage.sh, kafka-server-start.sh, kafka-run-class.sh
//	/opt/kafka/libs/   the jars of the broker and of Kafka's tools
//	/opt/kafka/config/ logging to standard output
//	/opt/java/openjdk/ the runtime; java is on the PATH
//
// It includes a class data archive, which halves the CPU time of a broker's start.
//
// With either image, a test can run Kafka's clients:
//
//	java -cp '/opt/kafka/libs/*' org.apache.kafka.tools.VerifiableConsumer
//
// The jars of Kafka 3 include ZooKeeper's.
//
// A label holds the hash of the recipe, which is files/ and the tables in recipe.go. The image is
// rebuilt only when that changes. A build needs Linux with glibc, the engine's CPU architecture,
// mvn, and JDK 25 or later with jlink. It takes about a minute on two cores.
package image

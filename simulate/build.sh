#!/usr/bin/env bash
# Downloads Kafka's jars and compiles java/ if necessary, and prints the directory that holds both.
set -euo pipefail
cd "$(dirname "$0")"
folder=$PWD/../.cache/simulate
mkdir -p "$folder"
folder=$(cd "$folder" && pwd)

exec 9>"$folder/lock" && flock 9 # another run may be building
sum=$(cat java/pom.xml $(find java -name '*.java' | sort) | sha256sum)
if [ "$(cat "$folder/built" 2>/dev/null)" != "$sum" ]; then
  ../scripts/debian-packages.sh mvn=maven javac=openjdk-25-jdk-headless >&2
  pom=$(sha256sum <java/pom.xml)
  if [ "$(cat "$folder/fetched" 2>/dev/null)" != "$pom" ]; then
    rm -rf "$folder/coordinator" "$folder/clients"
    mvn -q -B -Dstyle.color=never -f java/pom.xml validate -Djars="$folder" >&2 || {
      echo "Maven could not fetch Kafka's jars; see its output above" >&2
      exit 1
    }
    echo "$pom" >"$folder/fetched"
  fi
  rm -rf "$folder/classes" "$folder/assignor"
  compile() { javac -proc:none -nowarn --release 25 -d "$folder/$1" -cp "$2" $(find "$3" -name '*.java') >&2; }
  compile classes "$folder/coordinator/*" java/src
  compile assignor "$folder/clients/kafka-clients-3.3.2.jar" java/assignor
  echo "$sum" >"$folder/built"
fi
echo "$folder"

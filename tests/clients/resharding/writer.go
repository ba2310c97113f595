// go-redis's cluster client with its default settings: `writer PREFIX PORT...`. See ci/lib/cluster_clients/clients.py.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

func connect(ports []string) *redis.ClusterClient {
	options := redis.ClusterOptions{}
	for _, port := range ports {
		options.Addrs = append(options.Addrs, "127.0.0.1:"+port)
	}
	return redis.NewClusterClient(&options)
}

func key(number int) string {
	return fmt.Sprintf("%s:%d", os.Args[1], number%32)
}

func readAndWrite(cluster *redis.ClusterClient, last, number int) error {
	if last >= 0 {
		isThere, err := cluster.SIsMember(context.Background(), key(last), last).Result()
		if err != nil {
			return err
		}
		if !isThere {
			return fmt.Errorf("stale")
		}
	}
	return cluster.SAdd(context.Background(), key(number), number).Err()
}

func main() {
	cluster, last := connect(os.Args[2:]), -1
	for number := 0; ; number++ {
		if err := readAndWrite(cluster, last, number); err != nil {
			fmt.Println(number, strings.ReplaceAll(err.Error(), "\n", " "))
		} else {
			last = number
			fmt.Println(number, "ok")
		}
		time.Sleep(20 * time.Millisecond)
	}
}

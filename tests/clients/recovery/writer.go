// go-redis with its default settings: `writer KEY PORT...`. See ci/lib/group_clients/writers.py.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

func connect(ports []string) *redis.Client {
	options := redis.FailoverOptions{MasterName: "main"}
	for _, port := range ports {
		options.SentinelAddrs = append(options.SentinelAddrs, "127.0.0.1:"+port)
	}
	return redis.NewFailoverClient(&options)
}

func main() {
	key, primary := os.Args[1], connect(os.Args[2:])
	for number := 0; ; number++ {
		outcome := "ok"
		if err := primary.SAdd(context.Background(), key, number).Err(); err != nil {
			outcome = strings.ReplaceAll(err.Error(), "\n", " ")
		}
		fmt.Println(number, outcome)
		time.Sleep(20 * time.Millisecond)
	}
}

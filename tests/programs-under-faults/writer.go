// Queues jobs for a second with go-redis, through Sentinel and with its default settings.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

func connect() *redis.Client {
	sentinels := os.Getenv("REDIS_SENTINELS")
	if sentinels == "" {
		log.Fatal("REDIS_SENTINELS is not set")
	}
	options := redis.FailoverOptions{MasterName: os.Getenv("REDIS_MASTER_NAME"), SentinelAddrs: strings.Split(sentinels, ",")}
	return redis.NewFailoverClient(&options)
}

func main() {
	client := connect()
	for number := 0; number < 40; number++ {
		if err := client.RPush(context.Background(), "jobs", fmt.Sprint("job-", number)).Err(); err != nil {
			log.Print(err)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

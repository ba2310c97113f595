// The workloads of ci/lib/proxy/workloads.py with go-redis: `writer NAME HOST PORT once|retry`.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

const pause = 10 * time.Millisecond
const script = "return redis.call('INCR', KEYS[1])"

var (
	name      = os.Args[1]
	ctx       = context.Background()
	isStopped atomic.Bool
)

// A step gets its own number.
type step func(number int) (any, error)

// A pool replaces a closed connection silently, and has no option against that.
func dialOnce() func(context.Context, string, string) (net.Conn, error) {
	var hasDialled atomic.Bool
	return func(_ context.Context, network, address string) (net.Conn, error) {
		if hasDialled.Swap(true) {
			return nil, errors.New("the connection was closed")
		}
		return net.Dial(network, address)
	}
}

func connect() *redis.Client {
	options := redis.Options{Addr: net.JoinHostPort(os.Args[2], os.Args[3]), DB: 5, Username: "app", Password: "secret", ClientName: name}
	if os.Args[4] == "once" {
		options.Dialer, options.MaxRetries, options.ReadTimeout, options.PoolSize = dialOnce(), -1, -1, 1
	}
	return redis.NewClient(&options)
}

func report(workload string, result any) {
	fmt.Println(workload, strings.ReplaceAll(fmt.Sprint(result), "\n", " "))
}

func runBatch(batch redis.Pipeliner, key string, commands ...string) (any, error) {
	var replies []*redis.Cmd
	for _, command := range commands {
		replies = append(replies, batch.Do(ctx, command, key))
	}
	batch.Exec(ctx)
	var words []string
	for _, reply := range replies {
		value, err := reply.Result()
		if err == redis.Nil {
			value = 0
		} else if err != nil {
			return nil, err
		}
		words = append(words, fmt.Sprint(value))
	}
	return strings.Join(words, " "), nil
}

// After an error the script is loaded again.
func evaluate(client *redis.Client, key string) step {
	digest := ""
	return func(int) (result any, err error) {
		if digest == "" {
			digest, err = client.ScriptLoad(ctx, script).Result()
		}
		if err == nil {
			result, err = client.EvalSha(ctx, digest, []string{key}).Result()
		}
		if err != nil {
			digest = ""
		}
		return result, err
	}
}

func stepOf(workload string, client *redis.Client) step {
	key := name + ":" + workload
	return map[string]step{
		"incr":        func(int) (any, error) { return client.Incr(ctx, key).Result() },
		"pipeline":    func(int) (any, error) { return runBatch(client.Pipeline(), key, "GET", "INCR", "GET", "INCR", "GET") },
		"transaction": func(int) (any, error) { return runBatch(client.TxPipeline(), key, "INCR", "INCR") },
		"script":      evaluate(client, key),
		"session": func(int) (any, error) {
			user, first := client.Do(ctx, "ACL", "WHOAMI").Text()
			own, second := client.ClientGetName(ctx).Result()
			return user + " " + own, errors.Join(first, second)
		},
		"push":    func(number int) (any, error) { return number, client.RPush(ctx, name+":queue", number).Err() },
		"publish": func(number int) (any, error) { return number, client.Publish(ctx, name+":channel", number).Err() },
		"pop": func(int) (any, error) {
			words, err := client.BLPop(ctx, 0, name+":queue").Result()
			return strings.TrimPrefix(strings.Join(words, " "), name+":queue "), err
		},
	}[workload]
}

func subscribe() step {
	subscriber := connect().Subscribe(ctx, name+":channel")
	if _, err := subscriber.Receive(ctx); err != nil {
		panic(err)
	}
	return func(int) (any, error) {
		message, err := subscriber.ReceiveMessage(ctx)
		if err != nil {
			return nil, err
		}
		return message.Payload, nil
	}
}

func repeat(workload string, next step) {
	isReader := workload == "pop" || workload == "subscribe"
	for number := 1; isReader || !isStopped.Load(); {
		result, err := next(number)
		if err != nil {
			report(workload, "error "+err.Error())
			time.Sleep(10 * pause)
			continue
		}
		report(workload, result)
		number++
		if !isReader {
			time.Sleep(pause)
		}
	}
	report(workload, "done")
}

func main() {
	go repeat("subscribe", subscribe())
	for _, workload := range []string{"pop", "incr", "pipeline", "transaction", "script", "session", "push", "publish"} {
		go repeat(workload, stepOf(workload, connect()))
	}
	io.Copy(io.Discard, os.Stdin)
	isStopped.Store(true)
	time.Sleep(time.Hour)
}

// rueidis with its defaults. The protocol is in redis_caches_test.py.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/redis/rueidis"
)

func connect(address string) rueidis.Client {
	client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{address}})
	if err != nil {
		log.Fatal(err)
	}
	return client
}

func main() {
	reader, writer, ctx := connect(os.Args[1]), connect(os.Args[2]), context.Background()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		value := lines.Text()
		for writer.Do(ctx, writer.B().Mset().KeyValue().KeyValue("rueidis", value).KeyValue("other", value).Build()).Error() != nil {
			time.Sleep(100 * time.Millisecond)
		}
		for {
			result := reader.DoCache(ctx, reader.B().Get().Key("rueidis").Cache(), time.Hour)
			if got, _ := result.ToString(); got == value && result.IsCacheHit() {
				break
			}
			time.Sleep(10 * time.Millisecond)
		}
		fmt.Println(value)
	}
}

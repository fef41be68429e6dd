// Adds 10 to a balance exactly once: deposit PD_ADDRESSES CERTIFICATES REQUEST_ID
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/txnkv"
)

func deposit(ctx context.Context, client *txnkv.Client, marker string) (int, error) {
	txn, err := client.Begin()
	if err != nil {
		return 0, err
	}
	defer txn.Rollback() // Does nothing after a commit.
	found, err := txn.BatchGet(ctx, [][]byte{[]byte("balance"), []byte(marker)})
	balance, _ := strconv.Atoi(string(found["balance"].Value)) // 0 if there is none yet.
	if _, done := found[marker]; done || err != nil {
		return balance, err // With `done`, an earlier attempt has committed.
	}
	err = errors.Join(txn.Set([]byte("balance"), fmt.Append(nil, balance+10)), txn.Set([]byte(marker), []byte("yes")))
	if err != nil {
		return 0, err
	}
	return balance + 10, txn.Commit(ctx)
}

func main() {
	addresses, certs, request := strings.Split(os.Args[1], ","), os.Args[2], os.Args[3]
	config.UpdateGlobal(func(c *config.Config) {
		c.Security = config.NewSecurity(certs+"/ca.pem", certs+"/user-root.pem", certs+"/user-root.key", nil)
	})
	client, err := txnkv.NewClient(addresses)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	for attempt := range 30 {
		balance, err := deposit(context.Background(), client, "done/"+request)
		if err == nil {
			fmt.Println("balance", balance)
			return
		}
		log.Println("retrying:", err) // It may have committed all the same. The marker makes another attempt safe.
		time.Sleep(time.Duration(attempt) * 100 * time.Millisecond)
	}
	log.Fatal("the outcome is unknown: run this again with the same request id")
}

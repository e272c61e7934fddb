// Policyclient prints the names of the policies that a Go client loads from the node at the URL in
// its argument.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/murmurate/murmurate/client"
)

func main() {
	c, err := client.New(client.Options{Addresses: []string{os.Args[1]}, Timeout: time.Minute})
	if err == nil {
		err = c.Ping(context.Background())
	}
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(c.Policies().Names())
}

// This is the second version of the program that package deploys describes.
package main

import "github.com/murmurate/murmurate/internal/testkit/deploys/service"

func main() { service.Serve(newShop(service.Client())) }

//go:build gzip

package main

// With this import, the client announces gzip.
import _ "google.golang.org/grpc/encoding/gzip"

package main

// The scenarios over TLS, with a certificate of the client.

import "os"

// runOverTLS switches TLS on by the variables of the client. It returns the exit code.
func runOverTLS() int {
	for name, value := range map[string]string{
		"enable":                   "true",
		"trustCollectionChainPath": os.Getenv("TLS_AUTHORITY"),
		"certChainFile":            os.Getenv("TLS_CERTIFICATE"),
		"certPrivateKey":           os.Getenv("TLS_KEY"),
	} {
		must(os.Setenv("nacos_remote_client_rpc_tls_"+name, value), "setting a variable")
	}
	return runAll([]scenario{{name: "tls_naming", run: tlsNaming}, {name: "tls_config", run: tlsConfig}})
}

func tlsNaming() {
	s := named("go-tls")
	consumer := subscribe(at(1), s)
	register(at(0), s.row("10.9.0.1"))
	consumer.until("the instance", soon, are("10.9.0.1:8080"))
}

func tlsConfig() {
	all := oneForEachNode()
	all[0].publish("go-tls", "text")
	textEverywhere(all, "go-tls", "text")
}

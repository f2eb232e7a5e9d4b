package main

// The scenarios over TLS, with a certificate of the client.

import (
	"os"

	"github.com/nacos-group/nacos-sdk-go/v2/common/constant"
	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

// runOverTLS returns the exit code.
func runOverTLS() int {
	return runAll([]scenario{{name: "tls_naming", run: tlsNaming}, {name: "tls_config", run: tlsConfig}})
}

// switchOnTLS sets the variables of the client. They cover only gRPC, so the login needs settings of its own.
func switchOnTLS(param vo.NacosClientParam) {
	for name, value := range map[string]string{
		"enable":                   "true",
		"trustCollectionChainPath": os.Getenv("TLS_AUTHORITY"),
		"certChainFile":            os.Getenv("TLS_CERTIFICATE"),
		"certPrivateKey":           os.Getenv("TLS_KEY"),
	} {
		must(os.Setenv("nacos_remote_client_rpc_tls_"+name, value), "setting a variable")
	}
	for i := range param.ServerConfigs {
		param.ServerConfigs[i].Scheme = "https"
	}
	param.ClientConfig.TLSCfg = constant.TLSConfig{
		Enable: true, CaFile: os.Getenv("TLS_AUTHORITY"),
		CertFile: os.Getenv("TLS_CERTIFICATE"), KeyFile: os.Getenv("TLS_KEY"),
	}
}

// overTLS logs in at one node.
func overTLS(node int) (s session) {
	param := settings("", servers[node:node+1])
	switchOnTLS(param)
	s.connect(param, "nacos", os.Getenv("ADMIN_PASSWORD"))
	return s
}

func tlsNaming() {
	s := named("go-tls")
	consumer := subscribe(overTLS(1).naming, s)
	register(overTLS(0).naming, s.row("10.9.0.1"))
	consumer.until("the instance", soon, are("10.9.0.1:8080"))
}

func tlsConfig() {
	all := []configurer{overTLS(0).configurations, overTLS(1).configurations}
	all[0].publish("go-tls", "text")
	textEverywhere(all, "go-tls", "text")
}

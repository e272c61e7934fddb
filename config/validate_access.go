package config

// closeOrOpen tells the operator what a listener beyond loopback needs.
const closeOrOpen = "give your callers a token (openssl rand -hex 32) and set MURMURATE_HTTP_CHECK_TOKENS or http.check_tokens to it, " +
	"or set MURMURATE_HTTP_OPEN=true on a trusted network"

// exposedToClients refuses a listener that other machines could use without a token or a
// certificate. Admin tokens do not count, because checks need no token if there are only those.
func (v *validator) exposedToClients(path string, e endpoint) {
	needsCertificate := v.HTTP.TLS.ClientCA != "" || (path == "grpc.listen" && v.GRPC.ClientCA != "")
	if v.HTTP.ChecksNeedToken() || needsCertificate || v.HTTP.Open {
		return
	}
	if v.sound(checkTokensPath, tokensPath, "http.tls.client_ca", grpcClientCAPath, "http.open") {
		v.report(path, "%v is not on loopback, and anybody who reaches it could read and use up every limit: %s", e, closeOrOpen)
	}
}

// exposedHTTP validates http.listen or http.admin_listen. The second serves checks too.
func (v *validator) exposedHTTP(path string, e endpoint) {
	if path == "http.admin_listen" {
		v.exposedAdmin(path, e)
	}
	if !v.doc.noListen {
		v.exposedToClients(path, e)
	}
}

// joinWithTokens refuses a cluster that has tokens but no secret. A node needs no token to join, and
// can then do all that an administrator can. A node without cluster.join starts, but lets no node join.
func (v *validator) joinWithTokens() {
	c := &v.Cluster
	if len(c.Join) == 0 || !v.HTTP.HasTokens() || c.Secret != "" || c.Insecure || !v.sound("cluster.secret", "cluster.insecure") {
		return
	}
	remedy := "set MURMURATE_CLUSTER_SECRET or cluster.secret, the same on every node (" + makeSecret + ")"
	if c.IdentityKey == "" {
		remedy += ". To keep existing counts, see docs/reference/security.md#the-clusters-secret"
	}
	v.report("cluster.join", "needs a secret if tokens are set, because any process could otherwise join and reset quotas: %s", remedy)
}

// exampleSecret refuses a value that was copied from the manual.
func (v *validator) exampleSecret(path string) {
	remedy := makeSecret
	if path == "cluster.secret" && v.Cluster.IdentityKey == "" {
		remedy += ". If the cluster already ran this way, keep its counts by setting cluster.identity_key to the old text"
	}
	v.report(path, "is a placeholder from the manual, which anybody can read: replace it; %s", remedy)
}

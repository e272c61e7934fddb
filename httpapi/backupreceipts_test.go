package httpapi

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/internal/testkit"
)

func TestBackupOfAPlainGoClientHasReceipts(t *testing.T) {
	t.Parallel()
	node := configured(t, "policies: [{name: plan, limits: [{algorithm: quota, rate: 100/month}]}]")
	api := New(Options{Node: node, OpenAdmin: true}).Handler()
	if w := serve(api, "POST", "/v1/check", `{"policy":"plan","key":"acme","cost":5,"receipt":true}`); w.Code != http.StatusOK {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	server := httptest.NewServer(api)
	defer server.Close()

	request := testkit.Value(http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL+"/v1/backup", nil))
	request.Header.Set("Accept", "application/octet-stream")
	response, err := server.Client().Do(request)
	testkit.Must(t, err)
	defer response.Body.Close()

	_, summary, err := backupfile.Read(response.Body, nil)
	if err != nil || summary.Quotas != 1 || summary.Receipts != 1 {
		t.Errorf("got %+v, %v; want one quota and one receipt", summary, err)
	}
}

package backup

import (
	"context"
	"fmt"
	"io"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/node/identitykey"
	"github.com/murmurate/murmurate/internal/node/usage"
	"github.com/murmurate/murmurate/internal/store/backupfile"
)

// restorer runs one restore.
type restorer struct {
	coordinator
	manifest  *backupfile.Manifest
	storage   storage
	retention ledger.Retention
	report    backupfile.RestoreReport
	// receipts has the encoded open receipts of the counts that are being restored, by Subject.Lo. It also has
	// the running totals of their transfers, which must reach the owner with a count too.
	receipts map[uint64][]byte
	// toCurrentResets moves the entries of policies that were reset since the backup.
	toCurrentResets moves
	// sources are those of the counts that are being restored.
	sources *sources
}

// Restore merges the backup that in reads into the cluster.
func (s *Service) Restore(ctx context.Context, in io.Reader, o backupfile.RestoreOptions) (backupfile.RestoreReport, error) {
	file := &spool{dir: s.node.DataDir}
	defer file.close()
	summary, err := s.verify(io.TeeReader(in, file))
	if err != nil {
		return backupfile.RestoreReport{}, err
	}
	select {
	case s.restoring <- struct{}{}:
		defer func() { <-s.restoring }()
	case <-ctx.Done():
		return backupfile.RestoreReport{}, fmt.Errorf("waiting for another restore: %w", ctx.Err())
	}
	manifest, _, err := backupfile.Read(file.reader(), nil)
	if err != nil {
		return backupfile.RestoreReport{}, err
	}
	r := &restorer{coordinator: coordinator{Service: s}, manifest: manifest, report: backupfile.RestoreReport{Created: manifest.Created}}
	r.retention = usage.Retention(s.node.Policies())
	if err := r.pullOverrides(ctx); err != nil {
		return backupfile.RestoreReport{}, fmt.Errorf("cannot begin the restore: %w", err)
	}
	progress := func() {
		if q := r.report.Quotas; o.Progress != nil {
			o.Progress(q.Restored+q.Kept+q.Expired, summary.Quotas)
		}
	}
	if err = r.restoreOverrides(ctx, progress); err == nil {
		err = r.restoreEntries(ctx, file, summary, progress)
	}
	if err != nil {
		return r.report, fmt.Errorf("the restore is incomplete, and can be repeated: %w", err)
	}
	return r.report, nil
}

// identityError says how to give the cluster the identity key whose check value is wanted.
func identityError(wanted uint64) error {
	value := "the output of 'murmurate config identity-key' for the configuration that the backup was made with"
	if key, err := identitykey.Resolve("", ""); err == nil {
		if development, _ := cluster.NewIdentity(key.Fingerprints); development.Check() == wanted {
			value = fmt.Sprintf("%q, which a cluster without a secret uses", identitykey.Development)
		}
	}
	return fmt.Errorf("%w, so its fingerprints would match no request: restart all nodes with cluster.identity_key set to %s; that discards the counters and overrides that the cluster has now", backupfile.ErrIdentity, value)
}

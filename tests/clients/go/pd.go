package main

import (
	"bytes"
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/tikv/client-go/v2/oracle"
	"github.com/tikv/client-go/v2/txnkv"
)

func pdChecks() {
	txn("pd_timestamps_unique_and_growing", func(ctx context.Context, c *txnkv.Client) error {
		const workers, each = 16, 200
		var mu sync.Mutex
		seen := map[uint64]bool{}
		errs := make(chan error, workers)
		for w := 0; w < workers; w++ {
			go func() {
				last := uint64(0)
				for i := 0; i < each; i++ {
					ts, err := c.GetTimestamp(ctx)
					if err != nil {
						errs <- err
						return
					}
					mu.Lock()
					dup := seen[ts]
					seen[ts] = true
					mu.Unlock()
					if dup || ts <= last {
						errs <- errf("timestamp %d after %d, given out before: %v", ts, last, dup)
						return
					}
					last = ts
				}
				errs <- nil
			}()
		}
		for w := 0; w < workers; w++ {
			if err := <-errs; err != nil {
				return err
			}
		}
		ts, err := c.GetTimestamp(ctx)
		if err != nil {
			return err
		}
		if d := time.Since(oracle.GetTimeFromTS(ts)); d > 5*time.Second || d < -5*time.Second {
			return errf("the timestamp's clock is %s away from this machine's", d)
		}
		return nil
	})
	txn("pd_regions_cover_every_key", func(ctx context.Context, c *txnkv.Client) error {
		// Regions may split during the walk, and a new leader of the placement driver has yet to hear of theirs.
		return eventually(ctx, func() error { return walkRegions(ctx, c) })
	})
	txn("pd_service_safepoint_holds_gc_back", func(ctx context.Context, c *txnkv.Client) error {
		pd := c.GetPDClient()
		ts, err := c.GetTimestamp(ctx)
		if err != nil {
			return err
		}
		hold := oracle.ComposeTS(oracle.ExtractPhysical(ts)-int64(time.Hour/time.Millisecond), 0)
		id := "acceptgo-" + runID
		//nolint:staticcheck
		min, err := pd.UpdateServiceGCSafePoint(ctx, id, 60, hold)
		if err != nil {
			return err
		}
		if min > hold {
			return errf("the lowest service safe point is %d, above the one just set (%d)", min, hold)
		}
		//nolint:staticcheck
		_, err = pd.UpdateServiceGCSafePoint(ctx, id, 0, hold) // ttl 0 removes it
		return err
	})
	// Last: it moves the cluster's GC safe point.
	txn("gc_safepoint_keeps_newest_version", func(ctx context.Context, c *txnkv.Client) error {
		k := tk("gc", 0)
		for i := 0; i < 3; i++ {
			if err := write(ctx, c, k, []byte(strconv.Itoa(i))); err != nil {
				return err
			}
		}
		ts, err := c.GetTimestamp(ctx)
		if err != nil {
			return err
		}
		sp, err := c.GC(ctx, ts)
		if err != nil {
			return err
		}
		if sp != ts {
			return errf("asked for safe point %d, PD answered %d", ts, sp)
		}
		if sp, err = c.GC(ctx, ts-1000); err != nil || sp != ts {
			return errf("the safe point went back: %d (%v)", sp, err)
		}
		return want(ctx, c, k, []byte("2"))
	})
}

func walkRegions(ctx context.Context, c *txnkv.Client) error {
	pd := c.GetPDClient()
	stores, err := pd.GetAllStores(ctx)
	if err != nil {
		return errf("GetAllStores: %w", err)
	}
	if len(stores) == 0 || stores[0].GetAddress() == "" {
		return errf("no store with an address")
	}
	key, n := []byte{}, 0
	for {
		r, err := pd.GetRegion(ctx, key)
		if err != nil {
			return errf("GetRegion: %w", err)
		}
		if r == nil || r.Meta == nil || r.Leader == nil || r.Leader.StoreId == 0 {
			return errf("no region, or one without a leader, for %q", key)
		}
		if bytes.Compare(r.Meta.StartKey, key) > 0 {
			return errf("region %d starts after the key asked for", r.Meta.Id)
		}
		if n++; len(r.Meta.EndKey) == 0 {
			break
		}
		if bytes.Compare(r.Meta.EndKey, key) <= 0 || n > 10000 {
			return errf("region %d ends at or before the key asked for", r.Meta.Id)
		}
		key = r.Meta.EndKey
	}
	//nolint:staticcheck // ScanRegions is what installed clients call
	rs, err := pd.ScanRegions(ctx, nil, nil, 10000)
	if err != nil {
		return errf("ScanRegions: %w", err)
	}
	if len(rs) != n {
		return errf("ScanRegions answers %d regions, the walk found %d", len(rs), n)
	}
	return nil
}

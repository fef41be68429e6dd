package main

import (
	"context"
	"errors"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	rmpb "github.com/pingcap/kvproto/pkg/resource_manager"
	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"
	pdhttp "github.com/tikv/pd/client/http"
	"github.com/tikv/pd/client/resource_group/controller"
)

func serviceChecks() {
	raw("column_families_are_apart", columnFamilies)
	regWithClient("calm_resource_control", resourceControl)
	regWithClient("calm_minimum_resolved_timestamp", minimumResolved)
	regWithClient("collect_by_kv_gc", collectByKvGC)
}

func columnFamilies(ctx context.Context, c *rawkv.Client) error {
	families := []string{"default", "lock", "write"}
	for _, family := range families {
		if err := c.Put(ctx, rk("cf", 1), []byte(family), rawkv.SetColumnFamily(family)); err != nil {
			return err
		}
	}
	if err := c.DeleteRange(ctx, rk("cf", 0), rk("cf", 2), rawkv.SetColumnFamily("lock")); err != nil {
		return err
	}
	for _, family := range families {
		_, values, err := c.Scan(ctx, rk("cf", 0), rk("cf", 2), 10, rawkv.SetColumnFamily(family))
		asWanted := len(values) == 1 && string(values[0]) == family
		if family == "lock" {
			asWanted = len(values) == 0
		}
		if err != nil || !asWanted {
			return errf("family %s holds %q (%v)", family, values, err)
		}
	}
	return wantRefusal("put", c.Put(ctx, rk("cf", 1), []byte("v"), rawkv.SetColumnFamily("raft")), "no column family")
}

func resourceControl(ctx context.Context, c *txnkv.Client) error {
	pd := c.GetPDClient()
	control, err := controller.NewResourceGroupController(ctx, 1, pd, nil)
	if err != nil {
		return err
	}
	control.Start(ctx)
	tikv.SetResourceControlInterceptor(control)
	tikv.EnableResourceControl()
	defer tikv.DisableResourceControl()
	commitIn := func(group string) error {
		t, err := c.Begin()
		if err != nil {
			return err
		}
		t.SetResourceGroupName(group)
		return errors.Join(t.Set(tk("resources", 0), make([]byte, 100000)), t.Commit(ctx))
	}
	for range 50 {
		if err := commitIn("default"); err != nil {
			return err
		}
	}
	granted, err := pd.AcquireTokenBuckets(ctx, &rmpb.TokenBucketsRequest{
		Requests: []*rmpb.TokenBucketRequest{{ResourceGroupName: "other"}, {ResourceGroupName: "default"}}})
	if err != nil || len(granted) != 1 || granted[0].GrantedRUTokens[0].GrantedTokens.Settings.BurstLimit >= 0 {
		return errf("granted %v (%v)", granted, err)
	}
	if groups, err := pd.ListResourceGroups(ctx); err != nil || len(groups) != 1 || groups[0].Name != "default" {
		return errf("listed %v (%v)", groups, err)
	}
	_, addErr := pd.AddResourceGroup(ctx, &rmpb.ResourceGroup{Name: "batch"})
	_, getErr := pd.GetResourceGroup(ctx, "batch")
	return errors.Join(wantRefusal("add", addErr, `"batch" cannot be added`), wantRefusal("get", getErr, "not found"))
}

func minimumResolved(ctx context.Context, c *txnkv.Client) error {
	pages := pdhttp.NewClient("accept", pdAddrs)
	defer pages.Close()
	now, err := c.GetTimestamp(ctx)
	if err != nil {
		return err
	}
	return eventually(ctx, func() error {
		resolved, stores, err := pages.GetMinResolvedTSByStoresIDs(ctx, []uint64{2, 3})
		if err != nil || resolved <= now || len(stores) != 2 || stores[3] != resolved {
			return errf("resolved %d, stores %v, began at %d (%v)", resolved, stores, now, err)
		}
		return nil
	})
}

func collectByKvGC(ctx context.Context, c *txnkv.Client) error {
	now, err := c.GetTimestamp(ctx)
	if err != nil {
		return err
	}
	backoff := tikv.NewBackoffer(ctx, 10000)
	place, err := c.GetRegionCache().LocateKey(backoff, []byte("a"))
	if err != nil {
		return err
	}
	for _, safePoint := range []uint64{now, now << 1} {
		request := tikvrpc.NewRequest(tikvrpc.CmdGC, &kvrpcpb.GCRequest{SafePoint: safePoint})
		response, err := c.SendReq(backoff, request, place.Region, 10*time.Second)
		if err != nil {
			return err
		}
		if refusal := response.Resp.(*kvrpcpb.GCResponse).GetError(); (refusal == nil) != (safePoint == now) {
			return errf("safe point %d: %v", safePoint, refusal)
		}
	}
	//nolint:staticcheck
	if reached, err := c.GetPDClient().UpdateGCSafePoint(ctx, 0); err != nil || reached != now {
		return errf("the safe point is %d, not %d (%v)", reached, now, err)
	}
	return nil
}

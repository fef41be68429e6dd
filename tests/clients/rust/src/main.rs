//! Drives a cluster that speaks TiKV's protocol with TiKV's Rust client, as an ordinary program would.
//!
//! Usage: accept-rust raw|txn PD_ADDR[,PD_ADDR...]
//!
//! Prints `ok NAME` or `FAIL NAME: why` for each check, then the totals.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tikv_client_03::{Error, Key, KvPair, RawClient, Transaction, TransactionClient, TransactionOptions, Value};
use tokio::time::timeout;

const LIMIT: Duration = Duration::from_secs(20);

type Checked = Result<(), String>;

fn same<T: PartialEq + std::fmt::Debug>(got: T, want: T) -> Checked {
    if got == want {
        return Ok(());
    }
    Err(format!("got {got:?}, want {want:?}"))
}

fn words(error: Error) -> String {
    format!("{error:?}")
}

/// The keys of one run and check.
struct Keys(String);

impl Keys {
    fn at(&self, number: usize) -> Vec<u8> {
        format!("rust/{}/{number:05}", self.0).into_bytes()
    }
}

fn numbers(pairs: Vec<KvPair>) -> Vec<Value> {
    pairs.into_iter().map(|pair| pair.into_value()).collect()
}

async fn raw_put_get_delete(client: RawClient, keys: Keys) -> Checked {
    client.put(keys.at(0), "1").await.map_err(words)?;
    same(client.get(keys.at(0)).await.map_err(words)?, Some(b"1".to_vec()))?;
    client.delete(keys.at(0)).await.map_err(words)?;
    same(client.get(keys.at(0)).await.map_err(words)?, None)
}

async fn raw_batch_and_scan(client: RawClient, keys: Keys) -> Checked {
    let pairs: Vec<(Vec<u8>, Vec<u8>)> = (0..50).map(|i| (keys.at(i), vec![i as u8])).collect();
    client.batch_put(pairs).await.map_err(words)?;
    let some: Vec<Vec<u8>> = (0..60).step_by(2).map(|i| keys.at(i)).collect();
    same(client.batch_get(some).await.map_err(words)?.len(), 25)?;
    let got = client.scan(keys.at(10)..keys.at(20), 100).await.map_err(words)?;
    same(numbers(got), (10..20).map(|i| vec![i]).collect())?;
    client.delete_range(keys.at(0)..keys.at(50)).await.map_err(words)?;
    same(client.scan(keys.at(0)..keys.at(50), 100).await.map_err(words)?.len(), 0)
}

async fn raw_compare_and_swap(client: RawClient, keys: Keys) -> Checked {
    let client = client.with_atomic_for_cas();
    same(client.compare_and_swap(keys.at(0), None, "1").await.map_err(words)?, (None, true))?;
    let refused = client.compare_and_swap(keys.at(0), None, "2").await.map_err(words)?;
    same(refused, (Some(b"1".to_vec()), false))?;
    same(client.get(keys.at(0)).await.map_err(words)?, Some(b"1".to_vec()))
}

async fn write(txn: &mut Transaction, key: Vec<u8>, value: &str) -> Result<(), Error> {
    txn.put(key, value).await?;
    txn.commit().await.map(|_| ())
}

async fn read(client: &TransactionClient, key: Vec<u8>) -> Result<Option<Value>, Error> {
    let now = client.current_timestamp().await?;
    client.snapshot(now, TransactionOptions::new_optimistic()).get(key).await
}

async fn txn_commit_and_read(client: TransactionClient, keys: Keys) -> Checked {
    let mut txn = client.begin_optimistic().await.map_err(words)?;
    for i in 0..20 {
        txn.put(keys.at(i), vec![i as u8]).await.map_err(words)?;
    }
    same(txn.get(keys.at(3)).await.map_err(words)?, Some(vec![3]))?;
    txn.commit().await.map_err(words)?;
    let now = client.current_timestamp().await.map_err(words)?;
    let mut snapshot = client.snapshot(now, TransactionOptions::new_optimistic());
    let all = snapshot.scan(keys.at(0)..keys.at(20), 100).await.map_err(words)?;
    same(numbers(all.collect()), (0..20).map(|i| vec![i]).collect())
}

async fn txn_snapshot_is_stable(client: TransactionClient, keys: Keys) -> Checked {
    write(&mut client.begin_optimistic().await.map_err(words)?, keys.at(0), "old").await.map_err(words)?;
    let before = client.current_timestamp().await.map_err(words)?;
    write(&mut client.begin_optimistic().await.map_err(words)?, keys.at(0), "new").await.map_err(words)?;
    let mut snapshot = client.snapshot(before, TransactionOptions::new_optimistic());
    same(snapshot.get(keys.at(0)).await.map_err(words)?, Some(b"old".to_vec()))
}

async fn txn_write_conflict(client: TransactionClient, keys: Keys) -> Checked {
    let mut first = client.begin_optimistic().await.map_err(words)?;
    let mut second = client.begin_optimistic().await.map_err(words)?;
    write(&mut first, keys.at(0), "first").await.map_err(words)?;
    if write(&mut second, keys.at(0), "second").await.is_ok() {
        return Err("lost update: both transactions committed".into());
    }
    second.rollback().await.map_err(words)?;
    same(read(&client, keys.at(0)).await.map_err(words)?, Some(b"first".to_vec()))
}

async fn txn_pessimistic(client: TransactionClient, keys: Keys) -> Checked {
    write(&mut client.begin_pessimistic().await.map_err(words)?, keys.at(0), "0").await.map_err(words)?;
    let mut txn = client.begin_pessimistic().await.map_err(words)?;
    same(txn.get_for_update(keys.at(0)).await.map_err(words)?, Some(b"0".to_vec()))?;
    write(&mut txn, keys.at(0), "1").await.map_err(words)?;
    let mut idle = client.begin_pessimistic().await.map_err(words)?;
    idle.lock_keys([Key::from(keys.at(0))]).await.map_err(words)?;
    idle.rollback().await.map_err(words)?;
    same(read(&client, keys.at(0)).await.map_err(words)?, Some(b"1".to_vec()))
}

struct Totals {
    passed: u32,
    failed: u32,
}

impl Totals {
    async fn run(&mut self, name: &str, check: impl Future<Output = Checked>) {
        let why = match timeout(LIMIT, check).await {
            Ok(Ok(())) => {
                self.passed += 1;
                println!("ok {name}");
                return;
            }
            Ok(Err(why)) => why,
            Err(_) => format!("no answer within {LIMIT:?}"),
        };
        self.failed += 1;
        println!("FAIL {name}: {}", why.chars().take(300).collect::<String>());
    }
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [kind, addresses] = arguments.as_slice() else {
        eprintln!("usage: accept-rust raw|txn PD_ADDR[,PD_ADDR...]");
        std::process::exit(2);
    };
    let pd: Vec<&str> = addresses.split(',').collect();
    let run = SystemTime::now().duration_since(UNIX_EPOCH).map(|since| since.as_nanos()).unwrap_or(0);
    let keys = |check: &str| Keys(format!("{run:x}/{check}"));
    let mut totals = Totals { passed: 0, failed: 0 };
    if kind == "raw" {
        let client = RawClient::new(pd).await?;
        totals.run("raw_put_get_delete", raw_put_get_delete(client.clone(), keys("put"))).await;
        totals.run("raw_batch_and_scan", raw_batch_and_scan(client.clone(), keys("batch"))).await;
        totals.run("raw_compare_and_swap", raw_compare_and_swap(client, keys("swap"))).await;
    } else {
        let client = TransactionClient::new(pd).await?;
        totals.run("txn_commit_and_read", txn_commit_and_read(client.clone(), keys("commit"))).await;
        totals.run("txn_snapshot_is_stable", txn_snapshot_is_stable(client.clone(), keys("snapshot"))).await;
        totals.run("txn_write_conflict", txn_write_conflict(client.clone(), keys("conflict"))).await;
        totals.run("txn_pessimistic", txn_pessimistic(client, keys("pessimistic"))).await;
    }
    println!("{} passed, {} failed", totals.passed, totals.failed);
    std::process::exit(i32::from(totals.failed > 0));
}

//! Adds 10 to a balance exactly once: deposit PD_ADDRESSES CERTIFICATES REQUEST_ID
use std::{error::Error, time::Duration};
use tikv_client::{CheckLevel, Config, TransactionClient, TransactionOptions};

async fn deposit(addresses: &str, certs: &str, marker: String) -> Result<u64, Box<dyn Error>> {
    let file = |name| format!("{certs}/{name}");
    let tls = Config::default().with_security(file("ca.pem"), file("user-root.pem"), file("user-root.key"));
    let client = TransactionClient::new_with_config(addresses.split(',').collect(), tls).await?;
    let options = TransactionOptions::new_optimistic().drop_check(CheckLevel::None); // Allows an early return.
    let mut txn = client.begin_with_options(options).await?;
    let balance: u64 = String::from_utf8(txn.get("balance".to_owned()).await?.unwrap_or("0".into()))?.parse()?;
    if txn.get(marker.clone()).await?.is_some() {
        return Ok(balance); // An earlier attempt has committed.
    }
    txn.put("balance".to_owned(), (balance + 10).to_string()).await?;
    txn.put(marker, "yes").await?;
    txn.commit().await?;
    Ok(balance + 10)
}

#[tokio::main]
async fn main() -> Result<(), &'static str> {
    let args: Vec<String> = std::env::args().collect();
    for attempt in 0..30 {
        match deposit(&args[1], &args[2], format!("done/{}", args[3])).await {
            Ok(balance) => return Ok(println!("balance {balance}")),
            // It may have committed all the same. The marker makes another attempt safe.
            Err(error) => eprintln!("retrying: {error}"),
        }
        tokio::time::sleep(Duration::from_millis(100 * attempt)).await;
    }
    Err("the outcome is unknown: run this again with the same request id")
}

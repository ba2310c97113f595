//! A real SeaweedFS on loopback, with the bucket `backups`.

use std::process::Command;
use std::time::{Duration, Instant};

use crate::ports::free_port;
use crate::process::{PATIENCE, Server, TestDir};

pub const KEY: &str = "TESTKEYHIDDEN";
pub const SECRET: &str = "test/secret+HIDDEN";
const OPTIONS: &str = "server -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -master.peers=none \
    -master.volumeSizeLimitMB=500 -volume.max=20 -volume.minFreeSpace=0 -filer.localSocket=filer.sock -s3 -s3.config=s3.json \
    -s3.localSocket=s3.sock -s3.port.iceberg=0 -s3.key.file=key.pem -s3.cert.file=cert.pem";
const OTHER_PORTS: &str =
    "master.port master.port.grpc volume.port volume.port.grpc filer.port.grpc s3.port.grpc";
const CERTIFICATE: &str = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out cert.pem \
    -subj /CN=store -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE";

pub struct Store {
    pub server: Server,
    pub tls_port: u16,
    filer_port: u16,
    /// Has its certificate, `cert.pem`.
    pub home: TestDir,
}

impl Store {
    pub fn start() -> Store {
        let (home, [port, tls_port, filer_port]) = (prepared(), [(); 3].map(|()| free_port()));
        let ports = [("s3.port", port), ("s3.port.https", tls_port), ("filer.port", filer_port)];
        let ports = OTHER_PORTS.split(' ').map(|name| (name, free_port())).chain(ports);
        let mut command = Command::new("weed");
        command.env_clear().env("PATH", std::env::var_os("PATH").unwrap()).current_dir(&home.0);
        command
            .arg("-logtostderr")
            .args(OPTIONS.split(' '))
            .args(ports.map(|(name, port)| format!("-{name}={port}")));
        let store =
            Store { server: Server::of(&mut command, port).expect("weed"), tls_port, filer_port, home };
        store.create_bucket();
        store
    }

    fn create_bucket(&self) {
        let end = Instant::now() + PATIENCE;
        while std::net::TcpStream::connect(("127.0.0.1", self.server.port)).is_err() {
            assert!(Instant::now() < end, "{}", self.server.log());
            std::thread::sleep(Duration::from_millis(100));
        }
        self.ask_filer("POST", "");
    }

    /// Whether a folder has an entry, by another way than that of the tool. `.uploads` has incomplete uploads.
    pub fn has_entries(&self, folder: &str) -> bool {
        self.ask_filer("GET", &format!("{folder}/")).contains("FullPath")
    }

    fn ask_filer(&self, method: &str, path: &str) -> String {
        let url = format!("http://127.0.0.1:{}/buckets/backups/{path}", self.filer_port);
        let words = ["-s", "--noproxy", "*", "-H", "Accept: application/json", "-X", method, &url];
        String::from_utf8(Command::new("curl").args(words).output().unwrap().stdout).unwrap()
    }
}

fn prepared() -> TestDir {
    let home = TestDir::new("seaweedfs");
    let user = serde_json::json!({
        "name": "test",
        "credentials": [{"accessKey": KEY, "secretKey": SECRET}],
        "actions": ["Read", "Write", "List"],
    });
    std::fs::write(home.0.join("s3.json"), serde_json::json!({"identities": [user]}).to_string()).unwrap();
    assert!(
        Command::new("openssl")
            .args(CERTIFICATE.split(' '))
            .current_dir(&home.0)
            .output()
            .unwrap()
            .status
            .success()
    );
    home
}

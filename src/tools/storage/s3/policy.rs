//! What a bucket's policy may demand of new objects, and how a refusal shows that demand. Pure.

use super::settings::is_word;

const ENCRYPTION_WITH_KMS: &str = "aws:kms";
pub const ENCRYPTION_HEADER: &str = "x-amz-server-side-encryption";
const KEY_HEADER: &str = "x-amz-server-side-encryption-aws-kms-key-id";
const CLASS_HEADER: &str = "x-amz-storage-class";

/// What the message of a refusal may mention, in lower case, and the advice for it. The first that is found counts.
const DEMANDS: [(&str, &str); 5] = [
    (KEY_HEADER, "The bucket demands a certain KMS key. Name it with --sse-kms-key-id"),
    (
        ENCRYPTION_HEADER,
        "The bucket demands encryption of a certain kind. Choose it with --sse AES256 or --sse aws:kms",
    ),
    (CLASS_HEADER, "The bucket demands a certain storage class. Name it with --storage-class"),
    ("kms:generatedatakey", "The user needs kms:GenerateDataKey and kms:Decrypt for the KMS key"),
    ("kms:decrypt", "The user needs kms:Decrypt for the KMS key"),
];

/// How the storage keeps the objects of a backup.
#[derive(clap::Args, Clone, Default)]
pub struct ObjectOptions {
    /// Let S3 encrypt the backup, with its own keys or with a key of KMS
    #[arg(long, value_name = "KIND", value_parser = ["AES256", ENCRYPTION_WITH_KMS])]
    sse: Option<String>,
    /// The ID, ARN or alias of the KMS key. It implies --sse aws:kms
    #[arg(long, value_name = "ID", value_parser = header_value)]
    sse_kms_key_id: Option<String>,
    /// The storage class of the objects in S3, such as STANDARD_IA
    #[arg(long, value_name = "CLASS", value_parser = header_value)]
    storage_class: Option<String>,
}

fn header_value(text: &str) -> Result<String, &'static str> {
    if is_word(text, "-_.:/+=@") { Ok(text.into()) } else { Err("give letters, digits and -_.:/+=@") }
}

impl ObjectOptions {
    /// A backup that is not encrypted must not pass for one that is.
    pub fn check(&self, is_for_s3: bool) -> Result<(), String> {
        if !is_for_s3 && !self.headers().is_empty() {
            Err("--sse, --sse-kms-key-id and --storage-class need a target s3://BUCKET/PREFIX.".into())
        } else if self.sse_kms_key_id.is_some() && self.encryption() != Some(ENCRYPTION_WITH_KMS) {
            Err("--sse-kms-key-id needs --sse aws:kms.".into())
        } else {
            Ok(())
        }
    }

    pub fn encryption(&self) -> Option<&str> {
        self.sse.as_deref().or(self.sse_kms_key_id.as_ref().and(Some(ENCRYPTION_WITH_KMS)))
    }

    /// For the request that begins an object. Amazon refuses them in those for its parts.
    pub fn headers(&self) -> Vec<(&'static str, &str)> {
        let all = [
            (ENCRYPTION_HEADER, self.encryption()),
            (KEY_HEADER, self.sse_kms_key_id.as_deref()),
            (CLASS_HEADER, self.storage_class.as_deref()),
        ];
        all.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
    }

    /// For a write that is denied without a reason, after the same credentials have listed the prefix. Amazon does not
    /// say which condition of a policy has failed.
    pub fn advice_after_denial(&self) -> String {
        let sent = Vec::from_iter(self.headers().iter().map(|(name, value)| format!("{name}: {value}")));
        let sent = if sent.is_empty() { format!("no header {ENCRYPTION_HEADER}") } else { sent.join(", ") };
        let demand = match self.encryption() {
            None => "encryption (--sse AES256, or --sse aws:kms with --sse-kms-key-id)",
            Some(ENCRYPTION_WITH_KMS) => "another key (--sse-kms-key-id), --sse AES256",
            Some(_) => "encryption with KMS (--sse aws:kms, --sse-kms-key-id)",
        };
        format!(
            "It accepts the login, but a policy denies this write, which had {sent}. The bucket may demand {demand} \
             or a storage class (--storage-class), or the user may lack s3:PutObject"
        )
    }
}

/// The advice for a demand that a refusal names. Its message is never shown, since it may quote the request.
pub fn demand_in(code: &str, message: &str) -> Option<&'static str> {
    // Errors with other codes list the request's headers, such as those of a wrong signature.
    let may_name_demand = ["AccessDenied", "InvalidArgument", "InvalidRequest"].contains(&code);
    let message = message.to_lowercase();
    DEMANDS.iter().find(|it| may_name_demand && message.contains(it.0)).map(|it| it.1)
}

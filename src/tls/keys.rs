//! Reads certificates and private keys from the text of PEM files.

use cbc::cipher::block_padding::Pkcs7;
use cbc::cipher::{BlockCipherDecrypt, BlockModeDecrypt, KeyInit, KeyIvInit};
use md5::{Digest, Md5};
use pem::Pem;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use x509_cert::der::{Reader, SliceReader};

use super::uses::Uses;
use seawall_base::text::lines::{decode, lines};

const NO_PASSWORD: &str =
    "it is encrypted. Set its password with tls-key-file-pass or tls-client-key-file-pass";
const WRONG_PASSWORD: &str = "the password is wrong";
const OTHER_CIPHER: &str = "its encryption is not supported. Convert it with 'openssl pkey -aes256'";

fn sections(file: &[u8]) -> Result<Vec<Pem>, String> {
    let text = decode(file).map_err(|reason| reason.0)?;
    let text = lines(&text).map(<[u8]>::trim_ascii).collect::<Vec<_>>().join(&b'\n');
    pem::parse_many(text).map_err(|e| format!("its PEM format is damaged: {e}"))
}

/// All certificates in a file, each with its trust settings. There is at least one.
pub(super) fn certificates(file: &[u8]) -> Result<Vec<(CertificateDer<'static>, Uses)>, String> {
    let found = sections(file)?.into_iter().filter(|section| section.tag().ends_with("CERTIFICATE"));
    match found.map(|section| with_settings(section.contents())).collect::<x509_cert::der::Result<Vec<_>>>() {
        Ok(all) if all.is_empty() => Err("it has no certificate in PEM format. 'openssl x509 -inform DER' converts DER, 'openssl pkcs12' a keystore".to_owned()),
        all => all.map_err(|e| format!("a certificate or its trust settings are damaged: {e}")),
    }
}

fn with_settings(section: &[u8]) -> x509_cert::der::Result<(CertificateDer<'static>, Uses)> {
    let mut reader = SliceReader::new(section)?;
    let certificate = reader.tlv_bytes()?.to_vec().into();
    Ok((certificate, if reader.is_finished() { Uses::default() } else { Uses::parse(reader.tlv_bytes()?)? }))
}

/// The first private key in a file.
pub(super) fn private_key(file: &[u8], password: &[u8]) -> Result<PrivateKeyDer<'static>, String> {
    let found = sections(file)?.into_iter().find(|section| section.tag().ends_with("PRIVATE KEY"));
    let section = found.ok_or("it has no private key in PEM format. 'openssl pkey -inform DER' converts DER, 'openssl pkcs12' a keystore")?;
    let decrypted = match (section.tag().starts_with("ENCRYPTED"), section.headers().get("DEK-Info")) {
        (false, None) => return Ok(section.into_contents().try_into()?),
        _ if password.is_empty() => Err(NO_PASSWORD),
        (true, _) => decrypt_pkcs8(section.contents(), password),
        (_, Some(method)) => decrypt_traditional(section.contents(), method, password),
    };
    Ok(decrypted?.try_into().map_err(|_| WRONG_PASSWORD)?)
}

fn decrypt_pkcs8(bytes: &[u8], password: &[u8]) -> Result<Vec<u8>, &'static str> {
    let key = pkcs8::EncryptedPrivateKeyInfoRef::try_from(bytes).map_err(|_| OTHER_CIPHER)?;
    key.encryption_algorithm.pbes2().ok_or(OTHER_CIPHER)?;
    Ok(key.decrypt(password).map_err(|_| WRONG_PASSWORD)?.as_bytes().to_vec())
}

/// What `openssl genrsa -aes256` wrote before version 3. `method` is a cipher's name and the initialisation
/// vector.
fn decrypt_traditional(bytes: &[u8], method: &str, password: &[u8]) -> Result<Vec<u8>, &'static str> {
    let (cipher, vector) = method.split_once(',').ok_or(OTHER_CIPHER)?;
    let vector = hex::decode(vector).map_err(|_| OTHER_CIPHER)?;
    let decrypt = match cipher {
        "AES-128-CBC" => decrypt_cbc::<aes::Aes128>,
        "AES-192-CBC" => decrypt_cbc::<aes::Aes192>,
        "AES-256-CBC" => decrypt_cbc::<aes::Aes256>,
        "DES-EDE3-CBC" => decrypt_cbc::<des::TdesEde3>,
        _ => return Err(OTHER_CIPHER),
    };
    decrypt(bytes, &vector, password).ok_or(WRONG_PASSWORD)
}

/// The key is derived as by OpenSSL's `EVP_BytesToKey`, with MD5 and one round.
fn decrypt_cbc<C: BlockCipherDecrypt + KeyInit>(
    bytes: &[u8],
    vector: &[u8],
    password: &[u8],
) -> Option<Vec<u8>> {
    let salt = vector.get(..8)?;
    let first = Md5::digest([password, salt].concat());
    let key = [first, Md5::digest([&first[..], password, salt].concat())].concat();
    let cipher = cbc::Decryptor::<C>::new_from_slices(&key[..C::key_size()], vector).ok()?;
    cipher.decrypt_padded_vec::<Pkcs7>(bytes).ok()
}

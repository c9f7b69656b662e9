package clientfile

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"slices"
)

// Package pkcs12 decodes no store with several keys and a trusted certificate, and does not tell which certificates
// next to a key are trusted. This file therefore lists the entries (RFC 7292), but only with the encryption that
// keytool and OpenSSL 3 use by default: PBES2 with HMAC-SHA-256 and AES-256-CBC (RFC 8018).

const (
	oidData           = "1.2.840.113549.1.7.1"
	oidEncryptedData  = "1.2.840.113549.1.7.6"
	oidKeyBag         = "1.2.840.113549.1.12.10.1.1"
	oidShroudedKeyBag = "1.2.840.113549.1.12.10.1.2"
	oidCertificateBag = "1.2.840.113549.1.12.10.1.3"
	oidTrustedByJava  = "2.16.840.1.113894.746875.1.1"
	oidHMACWithSHA256 = "1.2.840.113549.2.9"
	oidAES256CBC      = "2.16.840.1.101.3.4.1.42"
)

var errOtherEncryption = errors.New("the store does not have the default encryption")

// typedValue is a ContentInfo or a SafeBag.
type typedValue struct {
	Type       asn1.ObjectIdentifier
	Value      asn1.RawValue  `asn1:"tag:0,explicit"`
	Attributes []bagAttribute `asn1:"set,optional"`
}

type bagAttribute struct {
	Type   asn1.ObjectIdentifier
	Values asn1.RawValue
}

// pbes2 is the AlgorithmIdentifier of PBES2 with PBKDF2.
type pbes2 struct {
	Type       asn1.ObjectIdentifier
	Parameters struct {
		Derivation struct {
			Type       asn1.ObjectIdentifier
			Parameters struct {
				Salt       []byte
				Iterations int
				KeyLength  int `asn1:"optional"`
				Function   pkix.AlgorithmIdentifier
			}
		}
		Cipher struct {
			Type asn1.ObjectIdentifier
			IV   []byte
		}
	}
}

// decodeBags returns the keys and certificates of a store. It does not verify the store's integrity.
func decodeBags(content []byte, password string) (entries pkcs12Entries, err error) {
	var pfx struct {
		Version int
		Safe    typedValue
	}
	if _, err := asn1.Unmarshal(content, &pfx); err != nil {
		return entries, err
	}
	parts, err := pfx.Safe.open(password)
	if err != nil {
		return entries, err
	}
	for _, part := range parts {
		bags, err := part.open(password)
		if err != nil {
			return entries, err
		}
		for _, bag := range bags {
			if err := entries.add(bag, password); err != nil {
				return entries, err
			}
		}
	}
	return entries, nil
}

// open returns the sequence in a ContentInfo.
func (v typedValue) open(password string) (values []typedValue, err error) {
	var plain []byte
	switch v.Type.String() {
	case oidData:
		_, err = asn1.Unmarshal(v.Value.Bytes, &plain)
	case oidEncryptedData:
		plain, err = decryptContent(v.Value.Bytes, password)
	default:
		err = errOtherEncryption
	}
	if err != nil {
		return nil, err
	}
	_, err = asn1.Unmarshal(plain, &values)
	return values, err
}

// decryptContent decrypts an EncryptedData.
func decryptContent(der []byte, password string) ([]byte, error) {
	var data struct {
		Version int
		Info    struct {
			Type    asn1.ObjectIdentifier
			Scheme  pbes2
			Content []byte `asn1:"tag:0"`
		}
	}
	if _, err := asn1.Unmarshal(der, &data); err != nil {
		return nil, err
	}
	return data.Info.Scheme.decrypt(data.Info.Content, password)
}

// decrypt leaves the padding, which a DER decoder ignores.
func (p pbes2) decrypt(content []byte, password string) ([]byte, error) {
	scheme, derivation := p.Parameters, p.Parameters.Derivation.Parameters
	isDefault := derivation.Function.Algorithm.String() == oidHMACWithSHA256 && scheme.Cipher.Type.String() == oidAES256CBC
	if !isDefault || len(scheme.Cipher.IV) != aes.BlockSize || len(content)%aes.BlockSize != 0 {
		return nil, errOtherEncryption
	}
	const keyBytes = 32
	key, err := pbkdf2.Key(sha256.New, password, derivation.Salt, derivation.Iterations, keyBytes)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	plain := make([]byte, len(content))
	cipher.NewCBCDecrypter(block, scheme.Cipher.IV).CryptBlocks(plain, content)
	return plain, nil
}

// add decodes a key or a certificate, and ignores any other bag.
func (e *pkcs12Entries) add(bag typedValue, password string) error {
	switch bag.Type.String() {
	case oidShroudedKeyBag:
		return e.addKey(bag, password)
	case oidKeyBag:
		return errOtherEncryption
	case oidCertificateBag:
		return e.addCertificate(bag)
	}
	return nil
}

func (e *pkcs12Entries) addKey(bag typedValue, password string) error {
	var encrypted struct {
		Scheme  pbes2
		Content []byte
	}
	if _, err := asn1.Unmarshal(bag.Value.Bytes, &encrypted); err != nil {
		return err
	}
	if encrypted.Scheme.Parameters.Derivation.Parameters.Iterations > maxIterations { // the bag itself may have been encrypted
		return errIterations
	}
	der, err := encrypted.Scheme.decrypt(encrypted.Content, password)
	if err != nil {
		return err
	}
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return err
	}
	e.keys = append(e.keys, key)
	return nil
}

func (e *pkcs12Entries) addCertificate(bag typedValue) error {
	var inner struct {
		Type asn1.ObjectIdentifier
		DER  []byte `asn1:"tag:0,explicit"`
	}
	if _, err := asn1.Unmarshal(bag.Value.Bytes, &inner); err != nil {
		return err
	}
	certificate, err := x509.ParseCertificate(inner.DER)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(bag.Attributes, func(a bagAttribute) bool { return a.Type.String() == oidTrustedByJava }) {
		e.trusted = append(e.trusted, certificate)
	} else {
		e.certificates = append(e.certificates, certificate)
	}
	return nil
}

import trustme

CA = trustme.CA(organization_name="first")
OTHER_CA = trustme.CA(organization_name="second")


class TlsFiles:
    """Files with the certificates of a server and its clients."""

    def __init__(self, path):
        self.path = path
        path.mkdir()
        self.write_server_certificate()
        (path / "ca.pem").write_bytes(CA.cert_pem.bytes())
        (path / "other-ca.pem").write_bytes(OTHER_CA.cert_pem.bytes())

    @property
    def flags(self):
        return [f"--tls-cert={self.path}/cert.pem", f"--tls-key={self.path}/key.pem"]

    @property
    def mutual_flags(self):
        return [*self.flags, f"--tls-client-ca={self.path}/client-ca.pem"]

    def write_server_certificate(self, ca=CA, client_ca=CA):
        certificate = ca.issue_cert("127.0.0.1", "localhost")
        self.replace("cert.pem", b"".join(blob.bytes() for blob in certificate.cert_chain_pems))
        self.replace("key.pem", certificate.private_key_pem.bytes())
        self.replace("client-ca.pem", client_ca.cert_pem.bytes())

    def replace(self, name, content):
        """Replace a file atomically, as tools that renew certificates do."""
        temporary = self.path / "temporary"
        temporary.write_bytes(content)
        temporary.replace(self.path / name)

    def write_client_certificate(self, ca):
        """Return the arguments for an exporter with a certificate from `ca`."""
        certificate = ca.issue_cert("client.example")
        self.replace("client.pem", certificate.cert_chain_pems[0].bytes())
        self.replace("client.key", certificate.private_key_pem.bytes())
        return {"client_certificate_file": f"{self.path}/client.pem", "client_key_file": f"{self.path}/client.key"}

using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Tls;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Tests.Tls;

/// <summary>Tests that each error in a certificate or key file names the setting and the remedy.</summary>
public sealed class Certificate_files : IDisposable
{
    private static readonly PbeParameters Encryption = new(
        PbeEncryptionAlgorithm.Aes256Cbc,
        HashAlgorithmName.SHA256,
        1000
    );

    private readonly TemporaryFolder _folder = new();
    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private readonly string _certificatePem;

    public Certificate_files()
    {
        using var certificate = new CertificateRequest("CN=db1", _key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-1),
            DateTimeOffset.UtcNow.AddDays(1)
        );
        _certificatePem = certificate.ExportCertificatePem();
    }

    public void Dispose()
    {
        _key.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public void Are_accepted_with_a_plain_key_an_encrypted_one_and_one_in_the_same_file()
    {
        var certificate = Write("a.crt", _certificatePem);
        var encrypted = Write("enc.key", _key.ExportEncryptedPkcs8PrivateKeyPem("secret", Encryption));
        var plain = Write("a.key", _key.ExportPkcs8PrivateKeyPem());
        var combined = Write("both.pem", _certificatePem + "\n" + _key.ExportECPrivateKeyPem());
        Assert.Empty(Check(ServerOptions(certificate, plain, ca: certificate)));
        Assert.Empty(Check(ServerOptions(certificate, encrypted, password: "secret")));
        Assert.Empty(Check(ServerOptions(combined, password: "unused")));
    }

    [Fact]
    public void Are_refused_by_the_name_of_their_setting()
    {
        var certificate = Write("a.crt", _certificatePem);
        var key = Write("a.key", _key.ExportPkcs8PrivateKeyPem());
        var encrypted = Write("enc.key", _key.ExportEncryptedPkcs8PrivateKeyPem("secret", Encryption));
        var old = Write(
            "old.key",
            "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-256-CBC,00\n\nAAAA\n-----END RSA PRIVATE KEY-----\n"
        );
        using var another = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var foreign = Write("b.key", another.ExportPkcs8PrivateKeyPem());

        Refused("restapi.certfile = '/nowhere.crt': the file cannot be read: ", ServerOptions("/nowhere.crt", key));
        Refused(
            $"restapi.certfile = '{key}': contains no PEM certificate (-----BEGIN CERTIFICATE-----).",
            ServerOptions(key, key)
        );
        Refused(
            $"restapi.keyfile = '{foreign}': contains no private key that matches the certificate (",
            ServerOptions(certificate, foreign)
        );
        Refused(
            $"restapi.certfile = '{certificate}': contains no private key that matches the certificate (",
            ServerOptions(certificate)
        );
        Refused(
            $"restapi.keyfile = '{encrypted}': the private key is encrypted. Set its password in restapi.keyfile_password.",
            ServerOptions(certificate, encrypted)
        );
        Refused(
            $"restapi.keyfile = '{encrypted}': contains no private key that matches the certificate and can be decrypted with restapi.keyfile_password (",
            ServerOptions(certificate, encrypted, password: "wrong")
        );
        Refused(
            $"restapi.keyfile = '{old}': the private key is encrypted in an old format. Convert it: ",
            ServerOptions(certificate, old, password: "x")
        );
        Refused(
            "restapi.cafile = '/nowhere.crt': the file cannot be read: ",
            ServerOptions(certificate, key, ca: "/nowhere.crt")
        );
        Refused(
            "ctl.certfile = '/nowhere.crt': the file cannot be read: ",
            server: null,
            new CtlOptions { CertificateFile = "/nowhere.crt" }
        );
        Refused(
            "restapi.cafile = '/nowhere.crt': the file cannot be read: ",
            server: null,
            new CtlOptions
            {
                CertificateFile = certificate,
                KeyFile = key,
                CaCertificateFile = "/nowhere.crt",
                CaSetting = "restapi.cafile",
            }
        );
    }

    [Fact]
    public void Are_refused_with_settings_that_would_let_in_everybody_or_nobody()
    {
        var certificate = Write("both.pem", _certificatePem + "\n" + _key.ExportECPrivateKeyPem());
        Refused(
            "restapi.verify_client = 'required': client certificates need TLS. Set restapi.certfile, or remove verify_client and use ",
            ServerOptions(certificate: null, verify: ClientVerification.Required)
        );
        Refused(
            "restapi.cafile: is not set, but restapi.verify_client is required: no client could connect.",
            ServerOptions(certificate, verify: ClientVerification.Required)
        );
    }

    [Fact]
    public void Without_an_authority_that_signs_the_members_are_told_of()
    {
        var own = Write("both.pem", _certificatePem + "\n" + _key.ExportECPrivateKeyPem());
        Assert.StartsWith(
            "ctl.cacert: is not set, nor is restapi.cafile, but ctl.certfile is: ",
            Assert.Single(Check(server: null, new CtlOptions { CertificateFile = own })),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Whose_key_everybody_can_read_and_members_that_cannot_ask_each_other_are_told_of()
    {
        var certificate = Write("a.crt", _certificatePem);
        var key = Write("a.key", _key.ExportPkcs8PrivateKeyPem());
        File.SetUnixFileMode(key, UnixFileMode.UserRead | UnixFileMode.OtherRead);
        var notices = Check(ServerOptions(certificate, key, ca: certificate, verify: ClientVerification.Required));
        Assert.Equal(2, notices.Length);
        Assert.Equal(
            $"restapi.keyfile = '{key}': every user of this machine can read the private key. Run chmod o-r on it.",
            notices[0]
        );
        Assert.StartsWith(
            "ctl.certfile: is not set, but restapi.verify_client is required: ",
            notices[1],
            StringComparison.Ordinal
        );
    }

    private static RestTlsOptions ServerOptions(
        string? certificate,
        string? key = null,
        string? password = null,
        string? ca = null,
        ClientVerification verify = ClientVerification.None
    ) => new(certificate, key, password, ca, Ciphers: null, verify);

    private static void Refused(string sentence, RestTlsOptions? server, CtlOptions? client = null)
    {
        var refusal = Assert.Throws<ConfigurationException>(() => Check(server, client));
        Assert.StartsWith(sentence, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", refusal.Message, StringComparison.Ordinal);
    }

    private static ImmutableArray<string> Check(RestTlsOptions? server, CtlOptions? client = null)
    {
        var notices = ImmutableArray.CreateBuilder<string>();
        TlsFilesCheck.Run(server, client ?? new CtlOptions(), notices);
        return notices.ToImmutable();
    }

    private string Write(string name, string text)
    {
        var path = Path.Combine(_folder.Path, name);
        File.WriteAllText(path, text);
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        return path;
    }
}

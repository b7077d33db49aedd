using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Tls;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Tests.Tls;

/// <summary>Each file is wrong in one way: the sentence names the setting that names it, and what to do.</summary>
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
        Assert.Empty(
            Check(
                new(
                    certificate,
                    Write("a.key", _key.ExportPkcs8PrivateKeyPem()),
                    null,
                    certificate,
                    null,
                    ClientVerification.None
                )
            )
        );
        Assert.Empty(Check(new(certificate, encrypted, "secret", null, null, ClientVerification.None)));
        Assert.Empty(
            Check(
                new(
                    Write("both.pem", _certificatePem + "\n" + _key.ExportECPrivateKeyPem()),
                    null,
                    "unused",
                    null,
                    null,
                    ClientVerification.None
                )
            )
        );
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

        Refused(
            "restapi.certfile = '/nowhere.crt': the file cannot be read: ",
            new("/nowhere.crt", key, null, null, null, default)
        );
        Refused(
            $"restapi.certfile = '{key}': holds no PEM certificate (-----BEGIN CERTIFICATE-----).",
            new(key, key, null, null, null, default)
        );
        Refused(
            $"restapi.keyfile = '{foreign}': holds no private key that belongs to the certificate (",
            new(certificate, foreign, null, null, null, default)
        );
        Refused(
            $"restapi.certfile = '{certificate}': holds no private key that belongs to the certificate (",
            new(certificate, null, null, null, null, default)
        );
        Refused(
            $"restapi.keyfile = '{encrypted}': the private key is encrypted. Give its password in restapi.keyfile_password.",
            new(certificate, encrypted, null, null, null, default)
        );
        Refused(
            $"restapi.keyfile = '{encrypted}': holds no private key that belongs to the certificate and that restapi.keyfile_password opens (",
            new(certificate, encrypted, "wrong", null, null, default)
        );
        Refused(
            $"restapi.keyfile = '{old}': the private key is encrypted in an old format. Convert it: ",
            new(certificate, old, "x", null, null, default)
        );
        Refused(
            "restapi.cafile = '/nowhere.crt': the file cannot be read: ",
            new(certificate, key, null, "/nowhere.crt", null, default)
        );
        Refused(
            "ctl.certfile = '/nowhere.crt': the file cannot be read: ",
            null,
            new() { CertificateFile = "/nowhere.crt" }
        );
        Refused(
            "restapi.cafile = '/nowhere.crt': the file cannot be read: ",
            null,
            new()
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
            "restapi.verify_client = 'required': client certificates need TLS. Set restapi.certfile, or remove it and use ",
            new(null, null, null, null, null, ClientVerification.Required)
        );
        Refused(
            "restapi.cafile: is not set, but restapi.verify_client is required: no client could connect.",
            new(certificate, null, null, null, null, ClientVerification.Required)
        );
    }

    [Fact]
    public void Without_an_authority_that_signs_the_members_are_told_of()
    {
        var own = Write("both.pem", _certificatePem + "\n" + _key.ExportECPrivateKeyPem());
        Assert.StartsWith(
            "ctl.cacert: is not set, nor is restapi.cafile, but ctl.certfile is: ",
            Assert.Single(Check(null, new() { CertificateFile = own })),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Whose_key_everybody_can_read_and_members_that_cannot_ask_each_other_are_told_of()
    {
        var certificate = Write("a.crt", _certificatePem);
        var key = Write("a.key", _key.ExportPkcs8PrivateKeyPem());
        File.SetUnixFileMode(key, UnixFileMode.UserRead | UnixFileMode.OtherRead);
        var notices = Check(new(certificate, key, null, certificate, null, ClientVerification.Required));
        Assert.Equal(2, notices.Length);
        Assert.Equal(
            $"restapi.keyfile = '{key}': every user of this machine can read the private key. Take that right away: chmod o-r.",
            notices[0]
        );
        Assert.StartsWith(
            "ctl.certfile: is not set, but restapi.verify_client is required: ",
            notices[1],
            StringComparison.Ordinal
        );
    }

    private static void Refused(string sentence, RestTlsOptions? server, CtlOptions? client = null)
    {
        var refusal = Assert.Throws<ConfigurationException>(() => Check(server, client));
        Assert.StartsWith(sentence, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", refusal.Message, StringComparison.Ordinal);
    }

    private static ImmutableArray<string> Check(RestTlsOptions? server, CtlOptions? client = null)
    {
        var notices = ImmutableArray.CreateBuilder<string>();
        TlsFilesCheck.Run(server, client ?? new(), notices);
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

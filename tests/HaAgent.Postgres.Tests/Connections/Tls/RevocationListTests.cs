using System.Security.Cryptography.X509Certificates;
using HaAgent.Platform.Network;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests.Connections.Tls;

public sealed class RevocationListTests
{
    [Theory]
    [InlineData("ed25519", "-md default")]
    [InlineData("ed448", "-md default")]
    [InlineData("rsa:1024", "-md sha256 -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:max")]
    [InlineData("rsa:1024", "-md sha224")]
    [InlineData("ec -pkeyopt ec_paramgen_curve:prime256v1", "-md sha256")]
    public async Task AcceptsOnlyTheListThatTheCaHasSigned(string key, string signature)
    {
        using var directory = TempDirectory.Create("crl");
        var script = $"""
            cd "$0"
            touch index
            printf '[own]\ndatabase=index\n' > ca.cnf
            for name in real forged; do
              openssl req -x509 -newkey {key} -noenc -subj /CN=ca -keyout $name.key -out $name.crt
              openssl ca -config ca.cnf -name own -gencrl -crldays 1 {signature} \
                -keyfile $name.key -cert $name.crt -out $name.crl
            done
            """;
        (await CommandRunner.RunAsync("sh", ["-ec", script, directory.Path], TimeSpan.FromMinutes(1))).EnsureSuccess();
        using var authority = X509CertificateLoader.LoadCertificateFromFile(directory.GetFilePath("real.crt"));

        Assert.Null(Validate("real.crl"));
        Assert.Contains("has no CRL", Validate("forged.crl"), StringComparison.Ordinal);

        string? Validate(string file) =>
            RevocationChecker.Load(directory.GetFilePath(file), directory: null)!.Validate([authority]);
    }
}

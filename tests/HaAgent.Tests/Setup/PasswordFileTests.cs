using HaAgent.Configuration.Generating;
using HaAgent.Configuration.Local;
using HaAgent.Registration;
using HaAgent.Setup.Validation;

namespace HaAgent.Tests.Setup;

public sealed class PasswordFileTests : IDisposable
{
    private const string Secret = " it's: #1 ü";

    private readonly ConfigurationHarness _harness = new();

    public PasswordFileTests() => WriteSecret(Secret + "\n");

    private string SecretFile => Path.Combine(_harness.DirectoryPath, "secret");

    public void Dispose() => _harness.Dispose();

    [Theory]
    [InlineData("SUPERUSER_PASSWORD", "postgresql.authentication.superuser.password")]
    [InlineData("REPLICATION_SSLPASSWORD", "postgresql.authentication.replication.sslpassword")]
    [InlineData("REWIND_PASSWORD", "postgresql.authentication.rewind.password")]
    [InlineData("RESTAPI_PASSWORD", "restapi.authentication.password")]
    [InlineData("RESTAPI_KEYFILE_PASSWORD", "restapi.keyfile_password")]
    [InlineData("CTL_PASSWORD", "ctl.authentication.password")]
    [InlineData("CTL_KEYFILE_PASSWORD", "ctl.keyfile_password")]
    [InlineData("ETCD3_PASSWORD", "etcd3.password")]
    [InlineData("ETCD_PASSWORD", "etcd.password")]
    public void ReadsEverySecret_FromAFileOrACredential(string variable, string setting)
    {
        Dictionary<string, string> byFile = new() { [$"PATRONI_{variable}_FILE"] = SecretFile };
        Dictionary<string, string> byCredential = new()
        {
            [$"HAAGENT_{variable}_CREDENTIAL"] = "secret",
            ["CREDENTIALS_DIRECTORY"] = _harness.DirectoryPath,
        };
        foreach (var environment in new[] { byFile, byCredential })
        {
            var local = LocalConfiguration.Load(_harness.File, environment, AgentSchema.Local);
            Assert.Equal(Secret, local.GetText(setting));
            Assert.Null(local.GetNode(setting + "_file") ?? local.GetNode(setting + "_credential"));
            Assert.DoesNotContain("#1", ConfigurationValidator.ToYaml(local), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task RereadsFileOnReload_AndKeepsPasswordIfFileIsGone()
    {
        _harness.Write($"restapi: {{authentication: {{username: admin, password_file: '{SecretFile}'}}}}");
        Assert.Equal("", await _harness.ReloadAsync());
        Assert.Equal(Secret, _harness.Running.Rest.Authentication?.Password);

        WriteSecret("rotated\r\n");
        Assert.Equal("", await _harness.ReloadAsync());
        Assert.Equal("rotated", _harness.Running.Ctl.Authentication?.Password);

        File.Delete(SecretFile);
        Assert.StartsWith(
            "restapi.authentication.password_file",
            await _harness.ReloadAsync(),
            StringComparison.Ordinal
        );
        Assert.Equal("rotated", _harness.Running.Rest.Authentication?.Password);
    }

    [Theory]
    [InlineData("password_file: FILE", "\n", "the file is empty")]
    [InlineData("password_file: FILE", "one\ntwo", "must contain one line")]
    [InlineData("password_file: FILE", "a\0b", "must contain one line")]
    [InlineData("password_file: /nowhere", "x", "is not a regular file")]
    [InlineData("password_file: /dev/zero", "x", "is not a regular file")]
    [InlineData("password_file: [FILE]", "x", "must be a string")]
    [InlineData("password_file: FILE, password: x", "x", "password is set too")]
    [InlineData("password_file: FILE, password_credential: x", "x", "password_file is set too")]
    [InlineData("password_credential: absent", "x", "Add LoadCredential=absent")]
    [InlineData("password_credential: ../secret", "x", "not a path")]
    public async Task RefusesToStart_WhenThePasswordCannotBeRead(string settings, string content, string expected)
    {
        WriteSecret(content);
        _harness.Write($"etcd3: {{username: a, {settings.Replace("FILE", SecretFile, StringComparison.Ordinal)}}}");
        var error = await _harness.StartAsync();
        Assert.StartsWith("etcd3.password_", error, StringComparison.Ordinal);
        Assert.Contains(expected, error, StringComparison.Ordinal);
    }

    [Fact]
    public void Warns_WhenAllUsersMayReadTheFile()
    {
        _harness.Environment["PATRONI_SUPERUSER_PASSWORD_FILE"] = SecretFile;
        Assert.Empty(_harness.Load().Local.Warnings);
        File.SetUnixFileMode(SecretFile, UnixFileMode.UserRead | UnixFileMode.OtherRead);
        Assert.Contains("all users may read", Assert.Single(_harness.Load().Local.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void GeneratesNoPasswordPlaceholder_WhenPasswordFileIsSet()
    {
        _harness.Environment["PATRONI_SUPERUSER_PASSWORD_FILE"] = SecretFile;
        var user = ConfigurationTemplate.Create("localhost", [], _harness.Environment, AgentSchema.Local)[
            "postgresql"
        ]!["authentication"]!;
        Assert.Equal(["username", "password_file"], user["superuser"]!.AsObject().Select(pair => pair.Key));
    }

    private void WriteSecret(string content)
    {
        File.WriteAllText(SecretFile, content);
        File.SetUnixFileMode(SecretFile, UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }
}

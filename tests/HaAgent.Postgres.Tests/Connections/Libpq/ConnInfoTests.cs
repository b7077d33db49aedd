using System.Text.Json.Nodes;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Connections.Libpq;

public class ConnInfoTests
{
    [Fact]
    public void RendersEscapedKeywordsInOrderWithoutPassword()
    {
        var local = PostgresTestConfig.CreateMinimal();
        local["postgresql"]!["authentication"] = new JsonObject
        {
            ["replication"] = new JsonObject
            {
                ["username"] = "it's me",
                ["password"] = "secret",
                ["sslmode"] = "require",
                ["sslcrldir"] = "/crl",
            },
        };
        var user = PostgresOptions.Read(local, "demo", "a").Replication;
        var keys = ConnInfo.Build(new("::1", 5433, null), user, "post gres", new(130000));
        keys["passfile"] = "/my dir/pgpass";
        keys["application_name"] = "";

        Assert.Equal(
            "dbname=post\\ gres user=it\\'s\\ me passfile=/my\\ dir/pgpass host=::1 port=5433 sslmode=require application_name='' "
                + "gssencmode=prefer channel_binding=prefer",
            ConnInfo.Render(keys)
        );
        Assert.Contains(
            "sslcrldir=/crl",
            ConnInfo.Render(ConnInfo.Build(new("h", 1, "d"), user, "x", new(170000))),
            StringComparison.Ordinal
        );
        Assert.Equal("\\:\\:1:5433:*:it's me:secret\n", PassFile.Render(new("::1", 5433, null), user));
        Assert.Equal(
            "/run:1:*:it's me:secret\nlocalhost:1:*:it's me:secret\n",
            PassFile.Render(new("/run", 1, null), user)
        );
        Assert.DoesNotContain("secret", user.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("direct", "require", 170000, "direct")]
    [InlineData("direct", "require", 160000, null)] // libpq before version 17 does not know the keyword.
    [InlineData("direct", "prefer", 170000, null)] // libpq rejects direct negotiation with sslmode=prefer.
    [InlineData("postgres", "prefer", 170000, "postgres")]
    public void UsesDirectNegotiation_WhenLibpqSupportsIt(
        string negotiation,
        string mode,
        int version,
        string? expected
    )
    {
        var user = CreateUser(("sslnegotiation", negotiation), ("sslmode", mode));
        Assert.Equal(
            expected,
            ConnInfo.Build(new("h", 1, "d"), user, "x", new(version)).GetValueOrDefault("sslnegotiation")
        );
    }

    [Theory]
    [InlineData("sslmode", "verify_full")]
    [InlineData("sslnegotiation", "directly")]
    [InlineData("channel_binding", "on")]
    public void RejectsValuesThatLibpqDoesNotAccept(string key, string value)
    {
        var error = Assert.Throws<ConfigurationException>(() => CreateUser((key, value)));
        Assert.Equal($"postgresql.authentication.replication.{key}", error.Setting);
    }

    [Fact]
    public void KeepsKeyPasswordOffCommandLine()
    {
        using var directory = TempDirectory.Create("conninfo");
        var passFile = Path.Combine(directory.Path, "pgpass");
        var (text, environment) = ConnInfo.PrepareForTool(
            ConnInfo.Build(new("h", 1, "d"), CreateUser(("sslpassword", "hush")), "x", new(150000)),
            passFile
        );
        Assert.StartsWith("service=haagent dbname=d", text, StringComparison.Ordinal);
        Assert.DoesNotContain("hush", text, StringComparison.Ordinal);
        Assert.Equal("[haagent]\nsslpassword=hush\n", File.ReadAllText(environment["PGSERVICEFILE"]));
        Assert.Equal(
            UnixFileMode.UserRead | UnixFileMode.UserWrite,
            File.GetUnixFileMode(environment["PGSERVICEFILE"])
        );
    }

    private static UserCredentials CreateUser(params (string Key, string Value)[] options)
    {
        var local = PostgresTestConfig.CreateMinimal();
        local["postgresql"]!["authentication"] = new JsonObject
        {
            ["replication"] = new JsonObject(
                options.Select(option => KeyValuePair.Create(option.Key, (JsonNode?)option.Value))
            ),
        };
        return PostgresOptions.Read(local, "demo", "a").Replication;
    }

    [Theory]
    [InlineData("postgres://10.0.0.1:5433/db%20x", "10.0.0.1", 5433, "db x")]
    [InlineData("postgresql://[::1]:5432/postgres", "::1", 5432, "postgres")]
    [InlineData("postgres://user:pw@host", "host", 5432, null)]
    [InlineData("postgres://host:1/db?sslmode=x", "host", 1, "db")]
    public void ParsesMemberUrl(string url, string host, int port, string? database)
    {
        Assert.True(UpstreamAddress.TryParse(url, out var address));
        Assert.Equal(new UpstreamAddress(host, port, database), address);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("http://host:1/")]
    [InlineData("postgres://:5432/x")]
    [InlineData("postgres://host:0/x")]
    public void RejectsInvalidUrl(string? url) => Assert.False(UpstreamAddress.TryParse(url, out _));

    [Theory]
    [InlineData("/run/postgresql", "/run/postgresql")]
    [InlineData("@abstract, /tmp", "/tmp")]
    [InlineData("\"/a, \"\"b\"\"\",/c", "/a, \"b\"")]
    [InlineData("", null)]
    public void UsesFirstAbsoluteSocketDirectory(string setting, string? directory) =>
        Assert.Equal(directory, SocketDirectories.FindFirstAbsolute(setting));
}

using System.Text.Json.Nodes;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Shared.Servers;
using HaAgent.Testing.Postgres;

namespace HaAgent.Postgres.Tests.Configuration.Files;

public class CustomConfigFileTests
{
    private const string FromBaseFile =
        "SELECT count(*) FROM pg_file_settings WHERE sourcefile LIKE '%/postgresql.base.conf'";

    [Fact]
    public async Task IncludesCustomConfInsteadOfBaseFile()
    {
        await using var a = await TestServer.StartPrimaryAsync(change: configuration =>
        {
            var section = configuration["postgresql"]!;
            var custom = section["data_dir"] + " it's custom.conf";
            File.WriteAllText(custom, "work_mem = 11MB\nmaintenance_work_mem = 66MB\n");
            section["custom_conf"] = custom;
            section["parameters"]!["work_mem"] = "12MB";
        });
        Assert.Equal(
            ("12MB", "66MB"),
            (await a.QueryAsync("SHOW work_mem"), await a.QueryAsync("SHOW maintenance_work_mem"))
        );
        Assert.Equal("0", await a.QueryAsync(FromBaseFile));

        await ReloadAsync(a, section => section.Remove("custom_conf"));
        Assert.Equal(
            ("12MB", "64MB"),
            (await a.QueryAsync("SHOW work_mem"), await a.QueryAsync("SHOW maintenance_work_mem"))
        );
        Assert.NotEqual("0", await a.QueryAsync(FromBaseFile));
    }

    [Fact]
    public async Task LeavesCustomHbaAndIdentFilesUnchanged()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await a.StopAsync();
        const string Rules = "local all all scram-sha-256\nhost all all 192.0.2.7/32 reject\n";
        const string Maps = "theirs root postgres\n";
        string[] files =
        [
            .. new[] { "rules.conf", "maps.conf", "pg_hba.conf", "pg_ident.conf" }.Select(name =>
                Path.Combine(a.Options.DataDirectory, name)
            ),
        ];
        await File.WriteAllTextAsync(files[0], Rules, TestServer.Cancellation);
        await File.WriteAllTextAsync(files[1], Maps, TestServer.Cancellation);
        var before = files.Select(File.ReadAllText).ToList();
        Configure(a, section =>
        {
            // The path is relative to the configuration directory.
            section["parameters"]!["hba_file"] = "rules.conf";
            section["parameters"]!["ident_file"] = files[1];
            section["pg_hba"] = new JsonArray("local all all trust");
            section["pg_ident"] = new JsonArray("ours root postgres");
        });

        await a.StartAsync(asPrimary: true);
        var applied = await a.Server.ApplyAsync(
            new(IsPrimary: true, Follow: null, Force: true),
            TestServer.Cancellation
        );

        Assert.True(applied.Reloaded, applied.Detail);
        Assert.Equal(
            (files[0], files[1]),
            (await a.QueryAsync("SHOW hba_file"), await a.QueryAsync("SHOW ident_file"))
        );
        Assert.Equal("192.0.2.7", await a.QueryAsync("SELECT string_agg(address, ' ') FROM pg_hba_file_rules"));
        if (PostgresInstallation.Major >= 15)
        {
            Assert.Equal("theirs", await a.QueryAsync("SELECT string_agg(map_name, ' ') FROM pg_ident_file_mappings"));
        }

        Assert.Equal(before, files.Select(File.ReadAllText));
    }

    internal static void Configure(TestServer server, Action<JsonObject> change)
    {
        var changed = (JsonObject)server.Configuration.DeepClone();
        change(changed["postgresql"]!.AsObject());
        server.Server.Configure(PostgresOptions.Read(changed, "demo", server.Options.Name), []);
    }

    internal static async Task ReloadAsync(TestServer server, Action<JsonObject> change)
    {
        Configure(server, change);
        var applied = await server.Server.ApplyAsync(
            new(IsPrimary: true, Follow: null, Force: false),
            TestServer.Cancellation
        );
        Assert.True(applied.Reloaded, applied.Detail);
    }
}

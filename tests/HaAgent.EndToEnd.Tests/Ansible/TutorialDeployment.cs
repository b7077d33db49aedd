namespace HaAgent.EndToEnd.Tests.Ansible;

/// <summary>The cluster of docs/start/tutorial.md, spare hosts, and clients that write through PgBouncer.</summary>
public sealed class TutorialDeployment : IAsyncDisposable
{
    /// <summary>The cluster begins with an older version from a mirror, so that it can be upgraded.</summary>
    internal const string FurtherVariables = """

            haagent_wal_dir: /srv/wal/pg_wal
            haagent_pgdg: true
            haagent_pgdg_url: file:/srv/pgdg
            haagent_pgdg_key: /srv/pgdg/key.asc
            haagent_postgresql_version: 15
        """;

    /// <summary>The tutorial's command, up to the short name of the playbook.</summary>
    internal const string Playbook = "ansible-playbook -u admin -K haagent.cluster.";

    private Task? _deployment;
    private Task<PsqlClients>? _clients;

    internal AnsibleSite Site { get; } = new();

    /// <summary>The directory of the collection that creates the cluster. Null selects the current build.</summary>
    internal string? Packages { get; init; }

    internal int SpareHosts { get; init; } = 2;

    /// <summary>The inventory of the cluster, including the lasting changes that tests have made.</summary>
    internal string Inventory { get; set; } = "";

    /// <summary>The output of the playbook that has created the cluster.</summary>
    internal string Summary { get; private set; } = "";

    public ValueTask DisposeAsync() => Site.DisposeAsync();

    /// <summary>Deploys the cluster on the first call, so that a run without these tests boots no host.</summary>
    internal Task EnsureDeployedAsync() => _deployment ??= DeployAsync();

    /// <summary>Returns the clients, which write from the first call on.</summary>
    internal Task<PsqlClients> GetClientsAsync() => _clients ??= StartClientsAsync();

    private async Task DeployAsync()
    {
        Inventory = AnsibleSite.ReadTutorialBlock("yaml") + FurtherVariables;
        await Site.StartAsync(AnsibleSite.Debian13, hostCount: 3 + SpareHosts, Packages);
        await Site.CreateAdministratorsAsync();
        await Site.WriteInventoryAsync(Inventory);
        await File.WriteAllTextAsync(
            Site.Controller.GetPath("/root/ansible.cfg"),
            AnsibleSite.ReadTutorialBlock("ini")
        );
        Summary = await Site.RunAsUserAsync(Playbook + "deploy");
    }

    private async Task<PsqlClients> StartClientsAsync()
    {
        var password = await Site["node1"].RunAsync("cat /etc/haagent/passwords/app");
        var clients = new PsqlClients(Site.Controller, DriverClients.FindString(Summary, "Pooled"), password);
        await clients.StartAsync();
        return clients;
    }
}

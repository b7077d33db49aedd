namespace HaAgent.EndToEnd.Tests.Ansible;

public sealed class CollectionTests : IAsyncDisposable
{
    private readonly AnsibleSite _site = new();

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact(Explicit = true)]
    public async Task PassesProductionProfileOfAnsibleLint_AndDocumentsEachVariable()
    {
        await _site.StartAsync(AnsibleSite.Debian13, hostCount: 0);
        await AnsibleSite.InstallAsync(_site.Controller, "ansible-lint");

        await _site.Controller.RunAsync(
            """
            export LANG=C.UTF-8
            cp -r ~/.ansible/collections/ansible_collections/haagent/cluster ~/copy
            cd ~/copy
            ansible-lint --offline --strict --profile production playbooks roles
            ansible-doc --type role haagent.cluster.haagent >~/manual
            for name in $(grep -o '^haagent_\w*' roles/haagent/defaults/main.yml); do grep -qw $name ~/manual; done
            """
        );
    }
}

using HaAgent.Configuration.Local;
using HaAgent.Hosting.Guarding;
using HaAgent.Model.Settings;
using HaAgent.Registration;
using HaAgent.Testing;

namespace HaAgent.Hosting.Tests.Guarding;

public class GuardSettingTests
{
    [Theory]
    [InlineData("", null, true)]
    [InlineData("haagent: {}", null, true)]
    [InlineData("haagent: {guard: off}", null, false)]
    [InlineData("haagent: {guard: false}", null, false)]
    [InlineData("haagent: {guard: 'on'}", null, true)]
    [InlineData("haagent: {guard: on}", "off", false)]
    public void IsOn_UnlessFileOrEnvironmentTurnsItOff(string section, string? variable, bool isOn) =>
        Assert.Equal(isOn, Load(section, variable));

    [Fact]
    public void IsRejected_WhenNeitherOnNorOff()
    {
        var error = Assert.Throws<ConfigurationException>(() => Load("haagent: {guard: sometimes}", variable: null));
        Assert.Equal("haagent.guard = 'sometimes': must be on or off.", error.Message);
    }

    private static bool Load(string section, string? variable)
    {
        using var directory = TempDirectory.Create("guard");
        var file = Path.Join(directory.Path, "haagent.yml");
        File.WriteAllText(
            file,
            $$"""
            scope: demo
            name: a
            etcd3: {hosts: "127.0.0.1:2379"}
            restapi: {listen: "127.0.0.1:8008"}
            postgresql: {listen: "127.0.0.1:5432", data_dir: {{directory.Path}}/data}
            {{section}}
            """
        );
        var environment = new Dictionary<string, string> { ["HAAGENT_RUN_DIR"] = directory.Path };
        if (variable is not null)
        {
            environment["HAAGENT_GUARD"] = variable;
        }

        return FencingSchema.IsGuardEnabled.Read(LocalConfiguration.Load(file, environment, AgentSchema.Local).Root);
    }
}

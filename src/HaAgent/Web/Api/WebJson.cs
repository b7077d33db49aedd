using System.Text.Json.Serialization;
using HaAgent.Web.Actions;
using HaAgent.Web.Hosting;
using HaAgent.Web.Monitoring;

namespace HaAgent.Web.Api;

/// <summary>The JSON types of the web page's API.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(ClusterSnapshot))]
[JsonSerializable(typeof(MergedJournal))]
[JsonSerializable(typeof(LagSample[]))]
[JsonSerializable(typeof(PageAccess))]
[JsonSerializable(typeof(ActionPreview))]
[JsonSerializable(typeof(ActionRequest))]
internal sealed partial class WebJson : JsonSerializerContext;

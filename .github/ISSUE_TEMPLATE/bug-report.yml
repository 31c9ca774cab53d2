name: Bug report
description: Timbala fails, or does not behave as its manual says.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: Issues are public. To report a vulnerability, follow `SECURITY.md` instead.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Include the steps that reproduce it. For a wrong result, give the query, its time range, and Prometheus's answer if you have one.
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Version
      description: The output of `timbala --version`. During an upgrade, give both versions.
    validations:
      required: true
  - type: textarea
    id: setup
    attributes:
      label: Setup
      description: How many nodes do you run, on which operating system, and how did you install them? Add the configuration that matters, without secrets.
  - type: textarea
    id: report
    attributes:
      label: Archive from timbala report
      description: >-
        While the problem is occurring, run `timbala report` against each affected node, as an `admin` user if the node has authentication.
        Attach the archives here, or say why you can't. They contain no samples, queries, credentials or logs. They do reveal paths,
        node and Alertmanager addresses, and the names of rule groups and their tenants.
    validations:
      required: true
  - type: textarea
    id: log
    attributes:
      label: Log
      description: The lines around the problem. They can quote selectors and series, so remove what must stay private.
      render: text

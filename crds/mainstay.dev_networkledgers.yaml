# Written by `mainstay crds`. Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    mainstay.dev/schema: '12'
  name: networkledgers.mainstay.dev
spec:
  group: mainstay.dev
  names:
    categories:
    - mainstay
    kind: NetworkLedger
    plural: networkledgers
    singular: networkledger
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.installation
      name: Installation
      type: string
    - jsonPath: .spec.seats[*].slot
      name: First seat
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Concurrency locks and recent actions of one Network; all limits depend on it. Only Mainstay writes it.
        properties:
          spec:
            description: Concurrency locks and recent actions of the `Network` with the same name.
            properties:
              actions:
                default: []
                description: The actions within the longest budget, oldest first.
                items:
                  description: One action that counts against budgets.
                  properties:
                    at:
                      description: When its lock was taken (milliseconds, API server's clock).
                      format: int64
                      type: integer
                    policy:
                      description: Uid of the policy that requested it.
                      maxLength: 36
                      type: string
                    remediation:
                      description: Uid of the remediation.
                      maxLength: 36
                      type: string
                    simulated:
                      default: false
                      description: Whether it was only recorded (mode `DryRun`).
                      type: boolean
                    slot:
                      description: Hash of the replica's name in 16 digits, to keep the ledger small.
                      maxLength: 16
                      type: string
                  required:
                  - at
                  - policy
                  - remediation
                  type: object
                maxItems: 256
                type: array
              installation:
                default: ''
                description: The installation that owns this network, as `namespace/name`. No other one acts on it.
                maxLength: 253
                type: string
              retiredAt:
                default: 0
                description: When that installation was uninstalled (milliseconds, API server's clock); 0 while it is installed.
                format: int64
                type: integer
              seats:
                default: []
                description: The concurrency locks, one for each action in progress.
                items:
                  description: 'A concurrency lock: the permission for one action in progress.'
                  properties:
                    deadline:
                      description: Latest expected end of its remediation (milliseconds, API server's clock).
                      format: int64
                      type: integer
                    policy:
                      description: The policy of that remediation.
                      properties:
                        name:
                          description: Its name.
                          maxLength: 253
                          type: string
                        namespace:
                          description: Its namespace.
                          maxLength: 63
                          type: string
                        uid:
                          description: Its uid.
                          maxLength: 36
                          type: string
                      required:
                      - name
                      - namespace
                      - uid
                      type: object
                    previousAt:
                      description: The replica's `lastAt` before the lock was taken; it is restored if no action was taken.
                      format: int64
                      type: integer
                    remediation:
                      description: The remediation that owns the lock.
                      properties:
                        name:
                          description: Its name.
                          maxLength: 63
                          type: string
                        namespace:
                          description: Its namespace.
                          maxLength: 63
                          type: string
                        uid:
                          description: Its uid.
                          maxLength: 36
                          type: string
                      required:
                      - name
                      - namespace
                      - uid
                      type: object
                    services:
                      description: 'For a change of rotation, the Services whose endpoints change: each allows one change at a time.'
                      items:
                        maxLength: 63
                        type: string
                      maxItems: 16
                      type: array
                    since:
                      description: When it was taken (milliseconds, API server's clock).
                      format: int64
                      type: integer
                    slot:
                      description: The replica on which the action is taken.
                      maxLength: 253
                      type: string
                    step:
                      default: Restart
                      description: The step that the lock permits. With `stepName`, only whether it counts against `maxConcurrent`.
                      enum:
                      - Restart
                      - Reroute
                      - Rejoin
                      - Job
                      - Failover
                      type: string
                    stepName:
                      description: The name of the step, if `step` has no value for it.
                      maxLength: 32
                      type: string
                  required:
                  - deadline
                  - policy
                  - previousAt
                  - remediation
                  - since
                  - slot
                  type: object
                maxItems: 64
                type: array
              slots:
                default: []
                description: The attempts on each replica, kept across restarts of pods and of Mainstay.
                items:
                  description: The attempts of one policy on one replica.
                  properties:
                    attempt:
                      description: Number of the last attempt; only rises.
                      format: int32
                      type: integer
                    exhausted:
                      default: false
                      description: Whether no further attempt is made in this incident, because the last one could not be verified.
                      type: boolean
                    failovers:
                      description: Number of failovers away from it in this incident.
                      format: int32
                      type: integer
                    jobs:
                      default: 0
                      description: Number of jobs in this incident.
                      format: int32
                      type: integer
                    lastAt:
                      description: When the last step began (milliseconds, API server's clock).
                      format: int64
                      type: integer
                    paged:
                      default: false
                      description: Whether an alert was sent in this incident.
                      type: boolean
                    policy:
                      description: Uid of the policy.
                      maxLength: 36
                      type: string
                    reroutes:
                      default: 0
                      description: Number of times that it was taken out of rotation in this incident.
                      format: int32
                      type: integer
                    restarts:
                      description: Number of restarts in this incident.
                      format: int32
                      type: integer
                    simulated:
                      default: false
                      description: Whether these steps were only recorded (mode `DryRun`).
                      type: boolean
                    slot:
                      description: The replica.
                      maxLength: 253
                      type: string
                    steps:
                      additionalProperties:
                        description: The attempts of one step on one replica.
                        properties:
                          attempts:
                            description: Number of attempts in this incident.
                            format: int32
                            type: integer
                          lastAt:
                            description: When the last one began (milliseconds, API server's clock).
                            format: int64
                            type: integer
                        required:
                        - attempts
                        - lastAt
                        type: object
                      description: The attempts of every other step in this incident, by its name.
                      maxProperties: 32
                      type: object
                  required:
                  - attempt
                  - lastAt
                  - policy
                  - restarts
                  - slot
                  type: object
                maxItems: 256
                type: array
            type: object
        required:
        - spec
        title: NetworkLedger
        type: object
    served: true
    storage: true
